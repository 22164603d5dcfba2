import { defineSystem } from 'labrys';
import { membership } from './adding.ts';
import store, { post } from './store.ts';

export default defineSystem({
  ...store,
  membership: {
    list: membership.list,
    remove: membership.remove,
    join: (node, at, { signal }) => post(node, '/join', { through: at.member?.address('http') }, signal),
  },
});
