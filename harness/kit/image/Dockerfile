# A node of a protocol on the kit. harness/kit/image.ts assembles the build context: the Node binary, package.json, the
# kit and the protocol's folder, at the same paths as in the project.
FROM debian:bookworm-slim
COPY . /labrys/
# Makes `import 'labrys/kit'` resolve in the protocol's files.
RUN mkdir -p /labrys/node_modules && ln -s /labrys /labrys/node_modules/labrys
