import { existsSync } from 'node:fs'

/** False in a copy from which the distributed layer was deleted. */
export const HAS_LAYER = existsSync(new URL('../../src/distributed', import.meta.url))
