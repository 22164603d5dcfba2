# Builds the image for a product from conda-forge (see ../conda-versions.ts). The argument DEBIAN lists any Debian
# packages that the product also needs.
ARG BASE=debian:bookworm-slim
FROM ${BASE}
ARG DEBIAN
RUN [ -z "$DEBIAN" ] || { apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $DEBIAN \
 && apt-get clean && rm -rf /var/lib/apt/lists/* /usr/share/doc /usr/share/man; }
COPY installer /installer
ARG PACKAGE
RUN [ ! -e /installer/trusted.crt ] || export MAMBA_SSL_VERIFY=/installer/trusted.crt; \
    /installer/micromamba create -y -r /tmp/mamba -p /opt/product --override-channels -c conda-forge "$PACKAGE" && rm -rf /tmp/mamba
ENV PATH=$PATH:/opt/product/bin
