import { expect, test } from 'vitest';
import { divideVariables, referencesIn } from './variables.ts';

const template = JSON.stringify({
  image: 'redis:${TAG:-${USUAL_TAG}}',
  command: ['sh', '-c', 'echo $$NOT_ONE; redis-server --appendonly $DURABLE --requirepass "${WORD}"'],
  environment: {
    POSTGRES_PASSWORD: '${PHRASE:-none}',
    DATABASE: 'postgres://app:${LOGIN}@db/${NAME}',
    OTHERS: '$URL $API_KEY $RANDOM_ID $FLAGS $MAX_KEYS $ALLOW_EMPTY_PASSWORD $MINE $UNSET',
  },
  volumes: ['${PWD}/data:/data'],
});

test('variables are recorded, unless their name, their value or their use shows a secret', () => {
  const plain = {
    TAG: '7.2',
    USUAL_TAG: '',
    DURABLE: 'no',
    NAME: 'shop',
    MAX_KEYS: '100',
    ALLOW_EMPTY_PASSWORD: 'yes',
  };
  const secret = {
    API_KEY: 'abc',
    FLAGS: '-a hunter',
    LOGIN: 'letmein',
    MINE: 'declared',
    PHRASE: 'open sesame',
    RANDOM_ID: 'f3Kq9ZpL0aXw72MnB4cD',
    URL: 'amqp://guest:guest@queue',
    WORD: 'hunter',
  };
  const environment = { ...plain, ...secret, NOT_ONE: 'x', PWD: '/home/me', UNUSED: 'y' };
  expect(divideVariables(referencesIn(template), environment, ['MINE'])).toEqual({
    values: plain,
    secrets: Object.keys(secret),
  });
});
