// The client in Java: see client.py.

import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.concurrent.TimeUnit;

public class Client implements MethodDescriptor.Marshaller<String> {
    public InputStream stream(String text) {
        return InputStream.nullInputStream();
    }

    public String parse(InputStream bytes) {
        try {
            return new String(bytes.readAllBytes());
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        var channel = Grpc.newChannelBuilder(arguments[0], InsecureChannelCredentials.create()).build();
        var method = MethodDescriptor.newBuilder(new Client(), new Client())
                .setType(MethodDescriptor.MethodType.UNARY).setFullMethodName("hello.Hello/Name").build();
        while (true) {
            long begin = System.currentTimeMillis();
            var options = CallOptions.DEFAULT.withDeadlineAfter(Long.parseLong(arguments[1]), TimeUnit.MILLISECONDS);
            String answer;
            try {
                answer = ClientCalls.blockingUnaryCall(channel, method, options, "");
            } catch (StatusRuntimeException error) {
                answer = "! " + error.getMessage().replace('\n', ' ');
            }
            System.out.println(begin + " " + answer);
            Thread.sleep(5);
        }
    }
}
