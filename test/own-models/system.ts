import { kitClient, kitSystem } from 'labrys/kit/system';
import auction from './auction.ts';
import files from './files.ts';
import limiter from './limiter.ts';
import overdrafts from './overdrafts.ts';
import seats from './seats.ts';
import protocol from './server.ts';

export default kitSystem({
  name: 'own-models',
  about: 'a single node for five workloads whose models have no hints',
  module: new URL('./server.ts', import.meta.url),
  protocol,
  bugs: {
    'double-booking': 'waits for the disk between finding a seat free and reserving it',
    overdrawn: 'waits for the disk between checking the limit and withdrawing',
    'rename-copies': 'a rename that replaces a file keeps the old name as well',
    'extra-token': 'an empty bucket gives one more token',
    'equal-bid': 'a bid that equals the highest one wins',
  },
  clients: [
    kitClient(seats),
    kitClient(overdrafts),
    kitClient(files),
    kitClient(limiter),
    kitClient(auction),
  ],
});
