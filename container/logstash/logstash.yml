api.http.host: "127.0.0.1"
xpack.monitoring.enabled: false
# Makes Logstash 7, 8 and 9 produce the same JSON fields.
pipeline.ecs_compatibility: disabled
# A single worker preserves the order of each container's lines.
pipeline.workers: 1
pipeline.ordered: true
pipeline.batch.size: 125
pipeline.batch.delay: 50
# Without this setting, `docker stop` hangs while vizor is down.
pipeline.unsafe_shutdown: true
log.level: warn
