/// <reference types="node" preserve="true" />
/**
 * `putnext/sim` runs whole nodes and labs in virtual time. For the APIs that a simulated program may use, see
 * docs/internals/nodes-and-labs.md#simulation.
 *
 * A `Session` executes a TCP script one line at a time: see docs/guides/scripting-tcp.md.
 */

export { VirtualMachine } from '../lab/sim/machine.ts'
export { COMMANDS } from '../lab/sim/script/commands.ts'
export { Session } from '../lab/sim/script/session.ts'
export type { PacketListener } from '../lab/sim/trace.ts'
export type { WorldOptions } from '../lab/sim/world.ts'
export { startLab, World } from './world.ts'
