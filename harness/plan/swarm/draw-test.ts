import type { ModelName } from 'knossos-js';
import { seeded, type Random } from '../../random.ts';
import { formsOf, quorumNeededBy, type Settings, type System } from '../../system.ts';
import { defaultNodes } from '../create-plan.ts';
import { Dealer } from './dealer.ts';
import { systemOptions } from '../plugin-options.ts';
import { workloadIn } from '../../support/bound-workload.ts';
import type { AnyWorkload } from '../../workload.ts';
import { loadWorkload } from '../plugins.ts';
import { allFormsOf } from '../select-forms.ts';
import { isPromised, promisesOf, refutableBy, workloadFor, workloadsFor } from '../select-models.ts';
import { realSeedAt } from './divide.ts';
import { hasTransactions, prefersQuiet } from './draw-faults.ts';
import { kindOf } from './kinds.ts';
import { roleOf, type SwarmRole } from './role.ts';
import { REAL_CYCLE, shapeOf } from './swarm-kind.ts';
import type { Pairs, TestOptions } from '../test-options.ts';
import { traitsOf } from '../../traits.ts';

/**
 * The number of tests in a round, which is a series of tests on real nodes whose settings complement each other. The
 * limit keeps planning cheap in a long swarm, because planning a test replays the earlier tests of its round.
 */
const ROUND = 60;

/** A test of a swarm, with everything chosen except its faults. */
export interface DrawnTest {
  readonly options: TestOptions;
  readonly role: SwarmRole;
}

/**
 * Uses the seed to choose everything that the command line and the system leave unspecified, because many bugs appear
 * only in a particular test configuration. It chooses the workload and its settings, the system's settings, the forms
 * of operations, the numbers of nodes and clients, and, in the simulation, the rate. All choices are returned as options, so that they also appear
 * in the command that reproduces the run.
 *
 * A swarm on real nodes has few tests, so each test's choices complement those of the earlier tests (see {@link Dealer}).
 *
 * @param models the models specified by `--model`
 */
export async function drawTest(
  system: System,
  given: TestOptions,
  seed: number,
  models?: readonly ModelName[],
): Promise<DrawnTest> {
  const dealer = new Dealer();
  const { position, runtime = 'local' } = given;
  if (position && !traitsOf(runtime, system).hasVirtualTime)
    for (let number = position.number - (position.number % ROUND); number < position.number; number++) {
      const earlier = { ...position, number };
      await dealTest(system, { ...given, position: earlier }, realSeedAt(earlier), models, dealer);
      dealer.nextTest();
    }
  return await dealTest(system, given, seed, models, dealer);
}

/** Makes the choices of {@link drawTest} for one seed. */
async function dealTest(
  system: System,
  given: TestOptions,
  seed: number,
  models: readonly ModelName[] | undefined,
  dealer: Dealer,
): Promise<DrawnTest> {
  const { runtime = 'local', position } = given;
  const random = seeded(seed).fork('test');
  const traits = traitsOf(runtime, system);
  // The workload and the number of nodes decide which kind of swarm this is. They are not known yet, so we choose them by
  // the rules for an ordinary cluster.
  const ofCluster = kindOf(traits);
  const { isSimulated } = ofCluster;
  const inCluster = roleOf(ofCluster, seed, position);
  const favorsMaintenance =
    !isSimulated && dealer.pick('maintenance', [true, false], seeded(seed).fork('maintenance'));
  // Maintenance has bugs of its own, so each setting should be tried both with it and without it.
  if (system.admin !== undefined) dealer.enter(favorsMaintenance);
  // In the simulation, all tests of a tour share a workload and system options, because these determine which faults
  // are tolerated. A swarm on real nodes has too few tests to spend a whole tour on one workload.
  const { faults } = inCluster;
  const shared = typeof faults === 'object' && isSimulated ? seeded(faults.seed).fork('test') : random;
  // After its first cycle, a swarm on real nodes gives every workload the same share of both long and short tests.
  const isFair = !isSimulated && position !== undefined && position.number >= REAL_CYCLE;
  const draw = (workloads: readonly string[]) =>
    isFair && workloads.length > 0
      ? dealer.pickAny(
          inCluster.isLong ? 'long workload' : 'later workload',
          workloads,
          shared.fork('workload'),
        )
      : drawWorkload(workloads, !isSimulated, shared.fork('workload'), dealer);
  // If consistency models are given, choose the workload before the system's options. The models restrict the choice of
  // workload, and the workload may in turn restrict the options.
  const required = given.workload ?? (models && draw(await refutingWorkloads(system, given, models)));
  const drawOptions = (more: TestOptions): Pairs =>
    drawSystemOptions(system, { ...given, ...more }, models ?? [], shared.fork('options'), dealer);
  const general = drawOptions({ workload: required });
  const workload = required ?? draw(swarmWorkloadsOf(system, systemOptions(system, general)));
  // Some options have variations only once the workload is known.
  const drawnOptions = drawOptions({ workload, options: general });
  const options = systemOptions(system, drawnOptions);
  // Do not vary the number of nodes for a real product, because that number may be part of the product's design. Do not
  // vary it over ssh either, where it depends on the available machines.
  const hasFixedSize = runtime === 'ssh' || (system.simulation === undefined && system.size !== undefined);
  const minNodes = system.minNodes?.({ options, bug: given.bug, runtime }, workload) ?? 1;
  const drawNodes = (): number =>
    dealer.pick('nodes', shapeOf(ofCluster, inCluster).nodes, random.fork('nodes'));
  const nodes = given.nodes ?? (hasFixedSize ? undefined : Math.max(minNodes, drawNodes()));
  const size = nodes ?? system.size ?? defaultNodes;
  const definition = definitionOf(system, workload);
  const kind = kindOf(traits, size, definition?.hasProperties, system.membership !== undefined);
  const role = { ...roleOf(kind, seed, position), favorsMaintenance };
  const isTransactional = hasTransactions(definition);
  // Bugs in the isolation of transactions are races between operations, which a light load would rarely produce.
  const needsFullLoad = isTransactional || definition?.needsFullLoad === true;
  const isLight = role.isLight === true && !needsFullLoad && given.rate === undefined;
  const shape = shapeOf(kind, { ...role, isLight });
  const rate = shape.rates && random.fork('rate').pick(shape.rates);
  const ownRate = system.rate ?? (isLight ? definition?.pace?.(definition.defaults, 0).rate : undefined);
  const clients = shape.clients?.(size, isTransactional);
  const intervalsMs = typeof role.faults === 'object' ? shape.intervalsMs?.(role.faults.parts) : undefined;
  const defaults = kind.defaults?.(
    size,
    system.admin !== undefined && prefersQuiet({ role, hasTransactions: isTransactional }),
  );
  const drawn: TestOptions = {
    ...given,
    time: given.time ?? defaults?.time,
    workload,
    options: drawnOptions,
    with: await drawWorkloadOptions(system, workload, options, given.with ?? {}, random.fork('with'), dealer),
    nodes,
    clients: given.clients ?? (clients && dealer.pick('clients', clients, random.fork('clients'))),
    rate:
      given.rate ?? (shape.isFrugal ? Math.min(ownRate ?? Infinity, rate ?? Infinity) : (ownRate ?? rate)),
    nemesisInterval:
      given.nemesisInterval ??
      defaults?.nemesisInterval ??
      (intervalsMs && random.fork('interval').pick(intervalsMs)),
    // Let faults take down a majority, unless the test runs a random mix of faults. Scenarios need this for most of
    // their steps. A tour needs it because a healthy majority would hide data loss on a single node.
    quorum:
      given.quorum ??
      defaults?.quorum ??
      quorumNeededBy(system, size) ??
      (role.faults === 'mix' ? undefined : 'always'),
    outages: given.outages ?? true,
  };
  const available = workload === undefined ? [] : formsOf(system, options, definition?.name ?? workload);
  // A form that the user has named may not apply to every test. A misspelled one is kept, so that it is reported.
  const forms =
    given.forms?.filter((name) => available.includes(name) || !allFormsOf(system).includes(name)) ??
    drawForms(available, random.fork('forms'), dealer);
  return { options: { ...drawn, forms: forms.length > 0 ? forms : undefined }, role };
}

/** If a client has more forms than this, each is enabled in a third of the tests instead of half. */
const MANY_FORMS = 20;

/**
 * Chooses some of the forms. With all of them, each form would be too rare to meet itself in a race. Forms are chosen
 * last, so that their number does not affect how well the other settings are combined.
 */
function drawForms(available: readonly string[], random: Random, dealer: Dealer): readonly string[] {
  const choices = available.length > MANY_FORMS ? [true, false, false] : [true, false];
  return available.filter((name) => dealer.pickAny(`form ${name}`, choices, random.fork(name)));
}

function definitionOf(
  system: System,
  requested = system.clients[0]?.workload ?? '',
): AnyWorkload | undefined {
  return workloadIn(system, system.workloads?.[requested]?.workload ?? requested) as AnyWorkload | undefined;
}

/**
 * Returns the given system options, and picks a random value for each remaining option from its `variations`. Each
 * value must be compatible with the options chosen before it, and the system must still guarantee the models in
 * `--model`. If the user asks about a model that the system does not guarantee, its guarantees are not varied at all,
 * because a weaker setting would violate that model for an uninteresting reason.
 */
function drawSystemOptions(
  system: System,
  given: TestOptions,
  models: readonly ModelName[],
  random: Random,
  dealer: Dealer,
): Pairs {
  const pairs = { ...given.options };
  const promisesWith = (options: Pairs): readonly ModelName[] =>
    promisesOf(system, systemOptions(system, options), given.workload);
  const keptWith = (options: Pairs): readonly ModelName[] => {
    const promises = promisesWith(options);
    return models.every((model) => isPromised(model, promises)) ? models : promises;
  };
  for (const [name, { variations = [] }] of Object.entries(system.options ?? {})) {
    if (Object.hasOwn(pairs, name)) continue;
    const all =
      typeof variations === 'function'
        ? variations(systemOptions(system, pairs), given.workload)
        : variations;
    const choices = all.filter((value) =>
      keptWith(pairs).every((model) => isPromised(model, promisesWith({ ...pairs, [name]: value }))),
    );
    if (choices.length > 0) pairs[name] = dealer.pick(`option ${name}`, choices, random.fork(name));
  }
  return pairs;
}

/** Returns the workloads from which a swarm chooses, with the most productive ones first. */
function swarmWorkloadsOf(
  { clients, swarmWorkloads }: System,
  options: Settings['options'],
): readonly string[] {
  const listed = typeof swarmWorkloads === 'function' ? swarmWorkloads(options) : swarmWorkloads;
  return listed ?? [...new Set(clients.map(({ workload }) => workload))];
}

/**
 * Returns the swarm's workloads that can detect violations of these models, best first. If there are none, it returns
 * the system's best workload for the models, even though swarms do not normally use it.
 */
async function refutingWorkloads(
  system: System,
  given: TestOptions,
  models: readonly ModelName[],
): Promise<readonly string[]> {
  const refutable = await refutableBy(system);
  const listed = swarmWorkloadsOf(system, systemOptions(system, given.options));
  const found = workloadsFor(models, refutable).filter((name) => listed.includes(name));
  return found.length > 0 ? found : [workloadFor(models, system, refutable)];
}

/**
 * Chooses a workload at random, favoring those at the start of the list, where a system puts the workloads that find
 * the most bugs. The first three are used in most of the simulated tests, and the first is used in at least a third of
 * the first tests on real nodes.
 */
function drawWorkload(
  workloads: readonly string[],
  isReal: boolean,
  random: Random,
  dealer: Dealer,
): string | undefined {
  if (workloads.length === 0) return undefined;
  if (!isReal) return random.pick(random.fraction() < 0.85 ? workloads.slice(0, 3) : workloads);
  const isFirst = dealer.pick('first workload', [true, false, false], random);
  return isFirst ? workloads[0] : dealer.pick('workload', workloads, random);
}

/**
 * Returns the given workload options, and picks a random value for each remaining option from its `variations`. Options
 * that the system has preset are left alone.
 */
async function drawWorkloadOptions(
  system: System,
  requested: string | undefined,
  options: Readonly<Record<string, string>>,
  given: Pairs,
  random: Random,
  dealer: Dealer,
): Promise<Pairs> {
  if (requested === undefined) return given;
  const {
    workload,
    with: preset,
    variations: ofSystem,
  } = system.workloads?.[requested] ?? { workload: requested };
  const { variations = {} } =
    (workloadIn(system, workload) as AnyWorkload | undefined) ?? (await loadWorkload(workload));
  const set = {
    ...(typeof preset === 'function' ? preset(options) : preset),
    ...given,
  };
  const drawn = Object.entries({ ...variations, ...ofSystem }).flatMap(([name, choices = []]) =>
    Object.hasOwn(set, name) || choices.length === 0
      ? []
      : [[name, dealer.pick(`with ${name}`, choices, random.fork(name)) as Pairs[string]] as const],
  );
  return { ...given, ...Object.fromEntries(drawn) };
}
