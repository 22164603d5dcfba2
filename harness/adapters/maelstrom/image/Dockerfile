# A program that uses Maelstrom's protocol, on the image given by the option `image`.
ARG BASE
FROM ${BASE}
COPY . /labrys/
