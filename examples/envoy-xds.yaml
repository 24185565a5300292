# Envoy forwards requests on port 8080 to the service "web". This host's agent pushes a cluster for each service, and its instances.
# To start it: envoy -c envoy-xds.yaml
node: {id: edge-1, cluster: edge}
dynamic_resources:
  ads_config:
    api_type: GRPC
    transport_api_version: V3
    set_node_on_first_message_only: true
    grpc_services: [{envoy_grpc: {cluster_name: roster.localhost}}]
  cds_config: {ads: {}, resource_api_version: V3}
static_resources:
  listeners:
  - address: {socket_address: {address: 0.0.0.0, port_value: 8080}}
    filter_chains:
    - filters:
      - name: http
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: web
          route_config:
            validate_clusters: false  # They come later, from the agent.
            virtual_hosts:
            - name: all
              domains: ["*"]
              routes:
              - match: {prefix: /}
                route:
                  cluster: web  # the service, in lower case
                  # If an instance has just died, the request was not sent yet, so another instance can get it.
                  retry_policy: {retry_on: connect-failure, num_retries: 2}
          http_filters:
          - name: router
            typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}
  clusters:
  - name: roster.localhost
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config: {http2_protocol_options: {}}
    load_assignment:
      cluster_name: roster.localhost
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {pipe: {path: /run/roster/xds.sock}}}
