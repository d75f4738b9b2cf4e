/** Three nodes with a store each. */
import { it } from 'vitest'
import { seedsOf, sized } from '../support/run-size.ts'
import { expectWell } from './stores.ts'

it.each(seedsOf(sized(48, 100)))('stores under faults: seed %i', seed => expectWell(seed))
