// The client in Node: see client.py.
const grpc = require("@grpc/grpc-js");
require("@grpc/grpc-js-xds").register();

const client = new grpc.Client(process.argv[2], grpc.credentials.createInsecure());

function call() {
  const begin = Date.now();
  const options = { deadline: begin + Number(process.argv[3]) };
  client.makeUnaryRequest("/hello.Hello/Name", Buffer.from, String, "", options, (error, answer) => {
    console.log(`${begin} ${error ? `! ${error.message.replaceAll("\n", " ")}` : answer}`);
    setTimeout(call, 5);
  });
}

call();
