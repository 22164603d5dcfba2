ARG BASE=debian:bookworm-slim
FROM ${BASE} AS build
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends gcc libc6-dev libfuse3-dev
COPY agent/native /native
# Static, because hold runs in the nodes' images, and this one needs no libfuse then.
RUN mkdir /built && cd /native && cc='cc -std=gnu17 -O2 -static' \
 && $cc -o /built/hold hold/*.c \
 && $cc -o /built/shaper shaper/*.c \
 && $cc -o /built/labfs -D_FILE_OFFSET_BITS=64 -pthread labfs/*.c -lfuse3
# The services of a compose file load this library. Compose mounts it from a volume that is created from this folder.
RUN mkdir /built/assertions \
 && cc -std=gnu17 -O2 -shared -fPIC -nostdlib -fno-stack-protector -o /built/assertions/libvoidstar.so /native/voidstar/*.c

FROM ${BASE}
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends nftables \
 && apt-get clean && rm -rf /var/lib/apt/lists/* /usr/share/doc /usr/share/man
COPY --from=build /built /
COPY agent /
CMD ["perl", "/agent.pl"]
