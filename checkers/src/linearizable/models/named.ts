import type { Operations } from '../../history.ts';
import type { KnownModel, Model } from '../../model.ts';
import { appendList } from './append-list.ts';
import { counter } from './counter.ts';
import { kv } from './kv.ts';
import { lock } from './lock.ts';
import { multiRegister } from './multi-register.ts';
import { mutex } from './mutex.ts';
import { priorityQueue, queue, stack } from './queue.ts';
import { casRegister, register } from './register.ts';
import { set } from './set.ts';

type AnyModel = KnownModel<Operations, unknown>;

/** The models of this package by name: for command lines and parsed verdicts. */
export const models: ReadonlyMap<string, AnyModel> = new Map(
  [
    register,
    casRegister,
    multiRegister,
    mutex,
    lock,
    set,
    queue,
    stack,
    priorityQueue,
    appendList,
    counter,
    kv,
  ]
    // Each model has its own types of operations and states, which are unknown after a lookup by name.
    .map((model) => model as unknown as AnyModel)
    .map((model) => [model.name, model]),
);

/** The model of this package that has the same definition, `step`, whatever its name and initial state. */
export function builtIn<Ops extends Operations, State>({
  name,
  step,
}: Model<Ops, State>): AnyModel | undefined {
  const same = [...models.values()].filter((model) => (model.step as unknown) === step);
  // The last one is the most general.
  return same.find((model) => model.name === name) ?? same.at(-1);
}

/**
 * What the fast algorithms may rely on. Nothing for a model that this package does not define, or that begins in another
 * state, except for registers, which may begin with any value.
 */
export function behaviourOf<Ops extends Operations, State>(
  model: Model<Ops, State>,
): Pick<KnownModel<Operations, unknown>, 'register' | 'container' | 'set' | 'growth' | 'closure'> {
  const known = builtIn(model);
  if (!known || Object.is(known.initial, model.initial)) return known ?? {};
  return known.register ? known : {};
}

/**
 * The model without `equals` and `hash`, if they are not those of this package. Searches that use them are confirmed with this
 * one, because a wrong `equals` makes different states one.
 */
export function withoutOwnEquality<Ops extends Operations, State>(
  model: Model<Ops, State>,
): Model<Ops, State> {
  const { name, initial, step, equals } = model;
  return equals === undefined || builtIn(model)?.equals === (equals as unknown)
    ? model
    : { name, initial, step };
}
