import { defineSystem, type Membership } from 'labrys';
import store, { post } from './store.ts';

export const membership: Membership = {
  async list(at, { signal }) {
    const members = await post<{ name: string; id: number }[]>(at, '/', ['members'], signal);
    return members.map(({ name, id }) => ({ node: name, id: String(id), role: 'voter' }));
  },
  remove: (node, at, { signal }) => post(at, '/', ['remove', node.name], signal),
  async add(node, at, { signal }) {
    const id = await post<number>(at, '/', ['add', node.name], signal);
    await node.wipe?.();
    await node.write?.({ id: String(id) });
  },
};

export default defineSystem({ ...store, membership });
