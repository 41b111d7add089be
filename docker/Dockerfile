# The image that runs a node: the programs and the libraries that they load, without build tools.
# tools/image builds it. The context is the root of the tree, where build/image has the installed
# release build. BASE: the image of docker/base-image runtime, or of docker/Dockerfile.runtime.
ARG BASE
# Everything that does not depend on the programs. tools/image builds this stage while they are
# compiled.
FROM ${BASE} AS runtime
ENV LANG=C.UTF-8
RUN mkdir -p /usr/lib/rpcnet/plugins
EXPOSE 8080/udp
ENTRYPOINT ["rpcnetd"]
CMD ["--config", "/etc/rpcnet/node.yaml"]

FROM runtime
COPY build/image /
