"""The clients of week.py. They run on its host edge1, beside outage_clients.py, and report as those do. None tries a request again.

usage: week_clients.py PLAN, where PLAN is JSON: the timeout, the pause, and the arguments of each Client.
"""

import concurrent.futures
import json
import socket
import sys
import threading
from typing import Any

import grpc
import outage_clients
import psycopg2

Reply = tuple[str, bytes]
WRITE = "update visits set count = count + 1 returning count"  # A replica refuses it.
LAG = 50  # A promoted replica lacks fewer writes than this, and a former primary lacks many more.
QUERIES = concurrent.futures.ThreadPoolExecutor()


class Client(outage_clients.Client):  # type: ignore[misc]
    connection: Any = None  # of gRPC or of PostgreSQL
    count = 0  # the highest that this client has seen
    query: concurrent.futures.Future[Reply] | None = None

    def call(self, target: str) -> Reply:
        self.asked = target
        self.connection = self.connection or grpc.insecure_channel(target).unary_unary("/hello.Hello/Name")
        try:
            return "200", self.connection(b"", timeout=self.timeout)
        except grpc.RpcError as error:
            return f"{error.code().name} {error.details()[:100]}", b""

    def grpc_xds(self) -> Reply:
        return self.call(f"xds:///{self.name}")

    def grpc_virtual(self) -> Reply:
        return self.call(f"{self.name}.virtual.roster.internal:{self.port}")

    def execute(self, domain: str, statement: str, keeps_connection: bool = False) -> Reply:
        """Gives up connecting after the timeout, but waits for a reply for ever, as libpq does."""
        try:
            self.connection = self.connection or psycopg2.connect(
                host=f"{self.name}.{domain}.roster.internal", user="postgres", sslmode="disable", connect_timeout=round(self.timeout))
            self.connection.autocommit = True
            with self.connection.cursor() as cursor:
                cursor.execute(statement)
                count = cursor.fetchone()[0]
            self.count = max(self.count, count)
            return "written to the former primary" if statement == WRITE and count < self.count - LAG else "200", self.body.encode()
        except psycopg2.Error as error:
            keeps_connection = False
            return " ".join(str(error).split())[:150], b""
        finally:
            if self.connection and not keeps_connection:
                self.connection.close()
                self.connection = None

    def ask_database(self, domain: str, statement: str, keeps_connection: bool = False) -> Reply:
        """Each timeout that passes without a reply counts as a failed request."""
        self.asked = domain
        if not self.query:
            self.query = QUERIES.submit(self.execute, domain, statement, keeps_connection)
        if not concurrent.futures.wait([self.query], self.timeout + 0.1).done:
            return "still no reply", b""
        done, self.query = self.query, None
        return done.result()

    def write_dns(self) -> Reply:
        return self.ask_database("service", WRITE)

    def write_kept(self) -> Reply:
        return self.ask_database("virtual", WRITE, keeps_connection=True)

    def read_virtual(self) -> Reply:
        return self.ask_database("virtual", "select count from visits")


if __name__ == "__main__":
    with open(sys.argv[1]) as file:
        timeout, pause, clients = json.load(file)
    threads = [threading.Thread(target=outage_clients.repeat, args=[Client(timeout, *arguments), socket.gethostname(), pause]) for arguments in clients]
    for thread in threads:
        thread.start()
    threads[0].join()  # An executor takes no work after the main thread has ended.
