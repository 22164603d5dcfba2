import { debianVersions } from '../../shared/install/debian-image.ts';
import { sentinelSystem } from '../redis/sentinel-system.ts';

export default sentinelSystem(
  'valkey',
  'Valkey from Debian’s packages: a primary and replicas, with automatic failover by Sentinel',
  debianVersions('valkey', import.meta.dirname, { '8.0.1': 'bookworm', '8.1.1': 'trixie', '9.1.2': 'sid' }),
);
