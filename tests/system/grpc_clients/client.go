// The client in Go: see client.py.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/xds"
)

type plainBytes struct{}

func (plainBytes) Name() string                { return "proto" }
func (plainBytes) Marshal(any) ([]byte, error) { return nil, nil }
func (plainBytes) Unmarshal(data []byte, to any) error {
	*to.(*string) = string(data)
	return nil
}

func main() {
	channel, err := grpc.NewClient(os.Args[1], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		panic(err)
	}
	timeout, _ := time.ParseDuration(os.Args[2] + "ms")
	for {
		begin := time.Now().UnixMilli()
		limited, cancel := context.WithTimeout(context.Background(), timeout)
		var answer string
		if err := channel.Invoke(limited, "/hello.Hello/Name", nil, &answer, grpc.ForceCodec(plainBytes{})); err != nil {
			answer = "! " + strings.ReplaceAll(err.Error(), "\n", " ")
		}
		cancel()
		fmt.Println(begin, answer)
		time.Sleep(5 * time.Millisecond)
	}
}
