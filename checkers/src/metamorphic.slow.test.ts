import { checkerCases } from './testing/checker-cases.ts';
import { testNeutralChanges } from './testing/metamorphic.ts';

testNeutralChanges(checkerCases);
