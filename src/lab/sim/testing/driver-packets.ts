/** The rules about packets for drivers: a translator turns them back, and a multiplexor carries them to its peer. */
import { thrownMessage } from '../../../stack/base/user-code.ts'
import type { Bench, ComplianceOptions } from '../../../stack/checks/testing/compliance-bench.ts'
import { ModuleMistake } from '../../../stack/checks/testing/compliance-error.ts'
import { distinctFlows, packetRules } from '../../../stack/checks/testing/compliance-packets.ts'
import { lineOfFunction } from '../../../stack/checks/testing/locations.ts'
import { PacketTrial } from '../../../stack/checks/testing/packet-trial.ts'
import { numberedPacket } from '../../../stack/checks/testing/packets.ts'
import type { Probe } from '../../../stack/checks/testing/probe.ts'
import type { TestRuntime } from '../../../stack/checks/testing/runtime.ts'
import { type AnyDriver, moduleFiles } from '../../../stack/streams/module.ts'
import type { Stream } from '../../../stack/streams/stream.ts'

interface DriverPacketRig {
  readonly test: TestRuntime
  readonly stream: Stream
  readonly info: AnyDriver
  readonly probe: Probe
  /** The probe at which the packets of `probe` come out, which may be the same one. */
  readonly peer: Probe
  settle(): void
}

type DriverPacketRule = (rig: DriverPacketRig, options: ComplianceOptions & { ethernet?: boolean }) => void

/** Applies rules for modules to the way from one probe to the other. */
const fromModuleRules =
  (...names: string[]): DriverPacketRule =>
  (rig, options) => {
    const { test, stream, info, probe, peer } = rig
    const message = (index: number) => numberedPacket(test.arena, index)
    const bench: Bench = {
      ...rig,
      top: probe,
      bottom: peer,
      queue: stream.bottom,
      options,
      transparent: false,
      message,
    }
    // A frame is not judged, nor a packet that a multiplexor may change on purpose.
    const isJudging = !options.ethernet && (peer === probe || options.transparent !== false)
    try {
      const flows = distinctFlows(bench)
      for (const name of names) packetRules[name]!(new PacketTrial(bench, isJudging), flows)
    } catch (error) {
      const file = moduleFiles.get(info)
      if (file === undefined || (error instanceof ModuleMistake && error.clue.place)) throw error
      const line = lineOfFunction(options.source ?? '', 'send')
      const [text, ...details] = thrownMessage(error).split('\n')
      const location = line === null ? file : `${file}:${line}`
      throw new ModuleMistake(
        text!,
        { place: location, details: details.join('\n') || undefined },
        { cause: error },
      )
    }
  }

export const driverPacketRules: Readonly<Record<string, DriverPacketRule>> = {
  'packets that it translates come out right': fromModuleRules(
    'packets with finished checksums come out right',
    'fragments come out right',
  ),
  'a damaged packet never becomes valid': fromModuleRules('a damaged packet never becomes valid'),
  'link-local and multicast packets come out right': fromModuleRules(
    'link-local and multicast packets come out right',
  ),
}
