#!/usr/bin/env node
const { node } = process.versions;
if (Number.parseInt(node) < 26) {
  console.error(`knossos-js: Node 26 or newer is required, but this is ${node}. Install it from nodejs.org.`);
  process.exit(64);
}

// The import is dynamic, so that the version is checked before the module is loaded.
const { main } = await import('knossos-js/cli');

process.exitCode = await main(process.argv.slice(2), {
  out: (text) => process.stdout.write(text),
  err: (text) => process.stderr.write(text),
}).catch((error) => {
  // On an uncaught error, Node would exit with status 1, which this command uses to report a violation.
  console.error('knossos-js: this is a bug in knossos-js, please report it with these lines:', error);
  return 70;
});
