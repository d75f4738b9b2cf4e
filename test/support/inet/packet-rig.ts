/** A packet module between two probes. */
import { onTestFinished } from 'vitest'
import { flat } from '../../../src/stack/checks/testing/messages.ts'
import { insertBetween, makeRig, type Probe } from '../../../src/stack/checks/testing/probe.ts'
import { makeTestRuntime } from '../../../src/stack/checks/testing/runtime.ts'
import {
  buildMessage,
  definePacketModule,
  type PacketModule,
  type PacketSpec,
} from '../../../src/stack/packet/index.ts'
import { LINK_FRAMES, makeLinkInfo } from '../../../src/stack/streams/link-info.ts'
import type { AnyModule } from '../../../src/stack/streams/module.ts'

export const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

function taken(probe: Probe): string[] {
  const packets = probe.got.filter(mp => mp.type === 0).map(mp => hex(flat(mp)))
  probe.discard()
  return packets
}

export function packetRig(definition: Omit<PacketModule<undefined>, 'name'>, framed = false) {
  const test = makeTestRuntime()
  onTestFinished(test.finish)
  const rig = makeRig(test)
  const module: AnyModule = definePacketModule({ name: 'mine', ...definition })
  const q = insertBetween(rig, module, undefined)
  if (framed) rig.bottom.send(makeLinkInfo(test.arena, { mtu: 1500, capabilities: LINK_FRAMES, up: true })!)
  return {
    ...rig,
    module,
    q,
    bring: (packet: PacketSpec | Uint8Array, cuts?: number[]) =>
      rig.bottom.send(buildMessage(test.arena, packet, cuts)),
    /** The packets that have come out since the last call, in hex. */
    passed: () => taken(rig.top),
    returned: () => taken(rig.bottom),
    counters: () => module.counters!(q.state),
    warnings: () => test.events.filter(({ level }) => level === 'warn').map(({ text }) => text),
    failures: () => test.runtime.failures.list(),
  }
}
