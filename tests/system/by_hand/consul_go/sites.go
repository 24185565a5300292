// Reads "web" in other sites with Consul's Go client. Each of the sites dc1, west and north has one instance.
package main

import (
	"fmt"
	"log"

	"github.com/hashicorp/consul/api"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func expect(config api.Config, options api.QueryOptions, wanted string) {
	entries, meta, err := must(api.NewClient(&config)).Health().Service("web", "", true, &options)
	var nodes []string
	for _, entry := range must(entries, err) {
		nodes = append(nodes, entry.Node.Node+"@"+entry.Node.Datacenter)
	}
	fmt.Println(nodes, meta.KnownLeader)
	if fmt.Sprint(nodes) != wanted || !meta.KnownLeader {
		log.Fatal("expected ", wanted)
	}
}

func main() {
	expect(api.Config{Datacenter: "west"}, api.QueryOptions{}, "[h1@west]")
	expect(api.Config{Datacenter: "east"}, api.QueryOptions{Peer: "north"}, "[h1@north]")
	expect(api.Config{}, api.QueryOptions{Datacenter: "any", RequireConsistent: true}, "[test-host@dc1]")
	expect(api.Config{}, api.QueryOptions{Datacenter: "all"}, "[test-host@dc1 h1.west@west h1.north@north]")

	queries := must(api.NewClient(&api.Config{Datacenter: "dc1"})).PreparedQuery()
	failover := api.QueryFailoverOptions{Targets: []api.QueryFailoverTarget{{Peer: "west"}, {Datacenter: "north"}}}
	id, _, err := queries.Create(&api.PreparedQueryDefinition{Name: "far", Service: api.ServiceQuery{Service: "far", Failover: failover}}, nil)
	reply, _, err := queries.Execute(must(id, err), nil)
	if must(reply, err).Datacenter != "north" || reply.Failovers != 2 || len(reply.Nodes) != 1 {
		log.Fatal("the query has not failed over: ", reply)
	}
}
