/** Three nodes that have one store together, and one that has a store alone. */
import { it } from 'vitest'
import { seedsOf } from '../support/run-size.ts'
import { expectWell } from './stores.ts'

/** The members have found each other by then, so that two of them can mend what the third one lost. */
const LONG_SECONDS = 6

it.each(seedsOf(20))('a member whose log rots: seed %i', seed => expectWell(seed, 'replicated', LONG_SECONDS))

it.each(seedsOf(120))('a replicated store under faults: seed %i', seed => expectWell(seed, 'replicated'))
