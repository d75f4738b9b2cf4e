/** Starts the measuring process of a store. */

import type { PeerSite } from '../../../tools/bench/harness/peers.ts'
import { MeasuringProcess } from '../../../tools/bench/harness/processes.ts'
import type { StoreBenchRequest, StoreEndOptions } from './store-end.ts'

/** In ms. A store loads all its data first, possibly gigabytes on a busy machine. */
const START_TIMEOUT_MS = 300_000

export class StoreProcess extends MeasuringProcess<StoreBenchRequest> {
  constructor(site: PeerSite | null, options: StoreEndOptions) {
    super(site, 'bench/store-end.js', options, START_TIMEOUT_MS)
  }
}
