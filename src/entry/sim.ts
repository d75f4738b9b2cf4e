/// <reference types="node" preserve="true" />
/**
 * `putnext/sim` runs whole nodes and labs in virtual time. For the APIs that a simulated program may use, see
 * docs/internals/nodes-and-labs.md#simulation.
 *
 * A `Session` executes a TCP script one line at a time: see docs/guides/scripting-tcp.md.
 */

import './with-plugins.ts'

export { VirtualMachine } from '../lab/sim/machine.ts'
export { COMMANDS } from '../lab/sim/script/commands.ts'
export { Session } from '../lab/sim/script/session.ts'
export { startLab } from '../lab/sim/start-lab.ts'
export type { PacketListener } from '../lab/sim/trace.ts'
export { World, type WorldOptions } from '../lab/sim/world.ts'

// @kept A part of `putnext tcp`, or of the campaigns that test Putnext itself.

export { drawFaults } from '../distributed/plugins/store/campaign/faults.ts'
export type { CampaignOptions, CampaignResult } from '../distributed/plugins/store/campaign/run.ts'
export { runCampaign } from '../distributed/plugins/store/campaign/run.ts'
export { decodePacket } from '../lab/sim/script/packet-decode.ts'
export { encodePacket } from '../lab/sim/script/packet-encode.ts'
export {
  FLAG_LETTERS,
  fromHex,
  type IcmpFields,
  OPTION_KINDS,
  type OptionFields,
  type OtherFields,
  PacketError,
  type PacketFields,
  type TcpFields,
  toHex,
} from '../lab/sim/script/packet-fields.ts'
export { LINE_MAX } from '../lab/sim/script/session.ts'
export { type SoakResult, soak } from '../lab/sim/soak/run.ts'
export { drawScenario, type Scenario } from '../lab/sim/soak/scenario.ts'
