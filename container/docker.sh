# shellcheck shell=bash
# Helpers for the scripts that use Docker. Source this file and call find_docker first.
# scripts/build.sh, run.sh and stop.sh must work in bash 3.2 with BSD's tools, as on macOS. There, an
# empty array counts as an unset variable.

# Git for Windows would turn an argument such as /data/node0 into a path of the host.
export MSYS_NO_PATHCONV=1

docker_command=(docker)

# find_docker SCRIPT_NAME: determines whether docker needs sudo. Prints an error that begins with
# SCRIPT_NAME and fails if the Docker daemon is not reachable.
find_docker() {
  local script_name=$1
  if ! command -v docker >/dev/null; then
    echo "$script_name: docker is not installed; see https://docs.docker.com/get-docker/" >&2
    return 1
  fi
  if docker version >/dev/null 2>&1; then
    docker_command=(docker)
  elif command -v sudo >/dev/null && { [ -t 0 ] || sudo -n true 2>/dev/null; } &&
    sudo docker version >/dev/null 2>&1; then
    docker_command=(sudo docker)
  else
    echo "$script_name: cannot reach the Docker daemon; is it running, and do you have access?" >&2
    docker version 2>&1 | tail -n 1 >&2
    return 1
  fi
}
run_docker() { "${docker_command[@]}" "$@"; }

image_exists() { run_docker image inspect "$1" >/dev/null 2>&1; }
container_is_running() {
  [ "$(run_docker container inspect -f '{{.State.Running}}' "$1" 2>/dev/null)" = true ]
}
container_exists() { run_docker container inspect "$1" >/dev/null 2>&1; }
# A container with a name such as logstash may be another project's, unless it is in the demo's network.
container_is_ours() {
  [ "$(run_docker container inspect -f '{{.HostConfig.NetworkMode}}' "$1" 2>/dev/null)" = "$network" ]
}

# shellcheck disable=SC2034 # Used by the scripts that source this file.
default_base=docker.io/library/debian:bookworm-slim
# shellcheck disable=SC2034
log_pilot_image=registry.cn-hangzhou.aliyuncs.com/acs/log-pilot:0.9.5-filebeat
network=mynet
# The targets of container/Dockerfile.
# shellcheck disable=SC2034
images=(raft-demo raft-client vizor chaos graftd-etcd graftd-demo)
