export * from './append-list.ts';
export { amountOf, counter, valueReturned, type CounterOps } from './counter.ts';
export * from './kv.ts';
export * from './lock.ts';
export * from './multi-register.ts';
export * from './mutex.ts';
export { models } from './named.ts';
export * from './queue.ts';
export {
  casRegister,
  casRegisterFrom,
  register,
  registerFrom,
  type RegisterOps,
  type CasRegisterOps,
} from './register.ts';
export { set, type SetOps } from './set.ts';
