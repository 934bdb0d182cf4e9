# Three nodes, vizor and a client. After scripts/build.sh:
#   docker compose -f container/compose.yaml up -d        http://localhost:8090 shows the cluster
#   docker compose -f container/compose.yaml exec client graftd client put user kj
#   docker compose -f container/compose.yaml --profile logstash up -d    log-pilot and Logstash too
#   docker compose -f container/compose.yaml down -v
# Nothing here is encrypted or asks for a password: everybody in the network mynet is trusted, and the
# page is published to this machine alone.
name: graftd

x-node: &node
  image: raft-demo
  networks: [mynet]
  environment:
    GRAFTD_INSECURE: 'true'
  cap_add: [NET_ADMIN]
  labels:
    aliyun.logs.catalina: stdout
  restart: on-failure

services:
  node0:
    <<: *node
    container_name: node0
    hostname: node0
    command: [-id, node0, -raddr, 'node0:12000', /data/node0]
    volumes: ['node0:/data']
  node1:
    <<: *node
    container_name: node1
    hostname: node1
    command: [-id, node1, -raddr, 'node1:12000', -join, 'node0:11000,node2:11000', /data/node1]
    volumes: ['node1:/data']
  node2:
    <<: *node
    container_name: node2
    hostname: node2
    command: [-id, node2, -raddr, 'node2:12000', -join, 'node0:11000,node1:11000', /data/node2]
    volumes: ['node2:/data']

  # Whoever may read the engine's socket is root on the machine, however it is mounted. Where that
  # is too much, leave out the socket and -docker and start the nodes with -vizor http://vizor:8090.
  vizor:
    image: vizor
    container_name: vizor
    hostname: vizor
    networks: [mynet]
    command: [-insecure, -docker, '-beats=0.0.0.0:5044']
    ports: ['127.0.0.1:8090:8090']
    volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']
    restart: on-failure

  client:
    image: raft-client
    container_name: raft-cli
    hostname: raft-cli
    networks: [mynet]
    environment:
      GRAFTD_ENDPOINTS: node0:11000,node1:11000,node2:11000
    command: [bash, -c, 'trap exit TERM; while :; do sleep 1; done']
    depends_on:
      node0: {condition: service_healthy}

  log-pilot:
    image: registry.cn-hangzhou.aliyuncs.com/acs/log-pilot:0.9.5-filebeat
    profiles: [logstash]
    networks: [mynet]
    environment:
      LOGGING_OUTPUT: logstash
      LOGSTASH_HOST: logstash
      LOGSTASH_PORT: '5044'
      # It asks for version 1.23 of the engine's API, which engines since 25 refuse.
      DOCKER_API_VERSION: '1.44'
    cap_add: [SYS_ADMIN]
    volumes: ['/var/run/docker.sock:/var/run/docker.sock', '/:/host:ro', '/etc/localtime:/etc/localtime:ro']
  logstash:
    image: logstash-http
    profiles: [logstash]
    container_name: logstash
    hostname: logstash
    networks: [mynet]
    mem_limit: 768m

networks:
  mynet:
    name: mynet
    driver: bridge
    ipam:
      config: [{subnet: 192.168.0.0/16, gateway: 192.168.0.1}]

volumes:
  node0:
  node1:
  node2:
