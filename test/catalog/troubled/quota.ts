/** The troubled store with the declaration that a store with a quota needs. */
import { defineSystem } from 'labrys';
import store from './system.ts';

export default defineSystem({ ...store, limits: { ...store.limits, slowdown: 'any' } });
