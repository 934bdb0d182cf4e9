# Forwards the output of log-pilot or Filebeat to vizor, as in the original demo.
ARG LOGSTASH=docker.elastic.co/logstash/logstash:7.17.29
FROM ${LOGSTASH}
# The default pipeline prints every event, and the default settings require Elasticsearch.
RUN rm -f /usr/share/logstash/pipeline/logstash.conf
# The image's entrypoint may rewrite the settings from environment variables, so its user must own them.
COPY --chown=logstash:root logstash.yml /usr/share/logstash/config/logstash.yml
COPY --chown=logstash:root logstash.conf /usr/share/logstash/pipeline/logstash.conf
ENV LS_JAVA_OPTS="-Xms256m -Xmx256m"
EXPOSE 5044
# The monitoring API on port 9600 answers before the pipeline accepts connections.
HEALTHCHECK --interval=5s --start-period=300s CMD ["bash", "-c", ": </dev/tcp/127.0.0.1/5044"]
