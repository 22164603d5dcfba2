// Logs through a worker thread. Its last line is flushed while it exits.
import pino from 'pino';

const log = pino({ transport: { target: 'pino/file' } });
setInterval(() => log.info('tick'), 100);
process.on('SIGTERM', () => {
  log.info('stops');
  process.exit();
});
