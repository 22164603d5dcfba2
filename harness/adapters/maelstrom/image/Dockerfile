# A program that uses Maelstrom's protocol, and its bridge, on the image given by the option `image`.
ARG BASE
FROM ${BASE}
COPY . /labrys/
