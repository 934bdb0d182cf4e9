# Three nodes, vizor and a client. Run scripts/build.sh first.
#   docker compose -f container/compose.yaml up -d        the web UI is at http://localhost:8090
#   docker compose -f container/compose.yaml exec client graftd client put user kj
#   docker compose -f container/compose.yaml --profile logstash up -d    adds log-pilot and Logstash
#   docker compose -f container/compose.yaml down -v
# TLS and authentication are disabled: every container in the network mynet is trusted. The web UI is
# published on localhost only.
name: graftd

x-logging: &logging
  driver: json-file
  options: {max-size: 20m, max-file: '3'}

x-node: &node
  image: raft-demo
  networks: [mynet]
  logging: *logging
  environment:
    GRAFTD_INSECURE: 'true'
    # The full trace, which logs keys and values, unless the node has certificates or users.
    GRAFTD_TRACE: auto
  cap_add: [NET_ADMIN]
  labels:
    aliyun.logs.catalina: stdout
  restart: on-failure

services:
  node0:
    <<: *node
    container_name: node0
    hostname: node0
    command: [-id, node0, -raddr, 'node0:12000', -peers, 'node0,node1,node2', /data/node0]
    volumes: ['node0:/data']
  node1:
    <<: *node
    container_name: node1
    hostname: node1
    command: [-id, node1, -raddr, 'node1:12000', -peers, 'node0,node1,node2', /data/node1]
    volumes: ['node1:/data']
  node2:
    <<: *node
    container_name: node2
    hostname: node2
    command: [-id, node2, -raddr, 'node2:12000', -peers, 'node0,node1,node2', /data/node2]
    volumes: ['node2:/data']

  # Access to the Docker socket is equivalent to root on the host, even if it is mounted read-only. To
  # avoid that, remove the socket and -docker, and start the nodes with -vizor http://vizor:8090.
  vizor:
    image: vizor
    container_name: vizor
    hostname: vizor
    networks: [mynet]
    logging: *logging
    command: [-insecure, -docker]
    ports: ['127.0.0.1:8090:8090']
    volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']
    restart: on-failure

  client:
    image: raft-client
    container_name: raft-cli
    hostname: raft-cli
    networks: [mynet]
    logging: *logging
    environment:
      GRAFTD_ENDPOINTS: node0:11000,node1:11000,node2:11000
    command: [bash, -c, 'trap exit TERM; while :; do sleep 1; done']
    depends_on:
      node0: {condition: service_healthy}

  log-pilot:
    image: registry.cn-hangzhou.aliyuncs.com/acs/log-pilot:0.9.5-filebeat
    profiles: [logstash]
    networks: [mynet]
    logging: *logging
    environment:
      LOGGING_OUTPUT: logstash
      LOGSTASH_HOST: logstash
      LOGSTASH_PORT: '5044'
      # log-pilot does not negotiate, and its default, 1.23, is too old for Docker 25. 1.41 is the version
      # of Docker 20.10. Docker 29.0 to 29.2 reject it, and need DOCKER_API_VERSION=1.44 in your shell.
      DOCKER_API_VERSION: '${DOCKER_API_VERSION:-1.41}'
    cap_add: [SYS_ADMIN]
    volumes: ['/var/run/docker.sock:/var/run/docker.sock', '/:/host:ro', '/etc/localtime:/etc/localtime:ro']
    # Logstash is healthy once it listens on 5044. After a failed connection, batches arrive out of order.
    depends_on:
      logstash: {condition: service_healthy}
  logstash:
    image: logstash-http
    profiles: [logstash]
    container_name: logstash
    hostname: logstash
    networks: [mynet]
    logging: *logging
    mem_limit: 768m

networks:
  mynet:
    name: mynet
    driver: bridge

volumes:
  node0:
  node1:
  node2:
