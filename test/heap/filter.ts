// Packets of known and of new connections through a filter with limits and a dynamic set. Prints what that allocated.

import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { benchRules, FilterLoad } from '../../src/tools/bench/filter/filter-load.ts'
import { measureAllocation } from './allocation.ts'

const PACKETS = 1_000_000
const PER_SOURCE = `
  add set inet filter seen { type ipv4_addr; flags dynamic; timeout 1m; size 1000; }
  insert rule inet filter input ct state new update @seen { ip saddr limit rate 5/second } counter
  insert rule inet filter input ct state new limit rate over 10/second counter`

const { runtime, finish } = makeTestRuntime({ arenaOptions: { poison: false } })
const loads = ([4, 6] as const).flatMap(family =>
  (['tcp', 'udp'] as const).map(
    transport => new FilterLoad(runtime, benchRules(true) + PER_SOURCE, family, transport),
  ),
)

const measured = await measureAllocation(PACKETS, packets => {
  for (const load of loads) {
    load.sendKnown(Math.ceil(0.225 * packets))
    load.sendNew(Math.ceil(0.025 * packets))
  }
})
for (const load of loads) load.close()
finish()
console.log(JSON.stringify(measured))
