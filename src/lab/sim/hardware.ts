/** A simulated machine, its disk, and the trace of what it does. */
export { VirtualDisk } from './disk.ts'
export { VirtualMachine } from './machine.ts'
export type { Inode, Platter } from './platter.ts'
export type { PacketListener } from './trace.ts'
