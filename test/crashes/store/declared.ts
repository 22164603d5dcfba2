/** The same store, which declares that it stops on purpose if it cannot write its journal. */
import { defineSystem } from 'labrys';
import store from './system.ts';

export default defineSystem({ ...store, failStops: [/is_saved|save/] });
