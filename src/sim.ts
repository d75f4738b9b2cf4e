/// <reference types="node" preserve="true" />

import './with-parts.ts'

export { drawFaults } from './distributed/parts/store/campaign/faults.ts'
export type { CampaignOptions, CampaignResult } from './distributed/parts/store/campaign/run.ts'
export { runCampaign } from './distributed/parts/store/campaign/run.ts'
export { type PacketListener, VirtualMachine } from './lab/sim/hardware.ts'
export {
  COMMANDS,
  decodePacket,
  encodePacket,
  FLAG_LETTERS,
  fromHex,
  type IcmpFields,
  LINE_MAX,
  OPTION_KINDS,
  type OptionFields,
  type OtherFields,
  PacketError,
  type PacketFields,
  Session,
  type TcpFields,
  toHex,
} from './lab/sim/script/index.ts'
export { drawScenario, type Scenario, type SoakResult, soak } from './lab/sim/soak/index.ts'
export { startLab } from './lab/sim/start-lab.ts'
export { World, type WorldOptions } from './lab/sim/world.ts'
