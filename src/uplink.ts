/** The program of the gateway of a lab's uplink. Its argument is the Unix socket over which the device comes. */
import './with-node-parts.ts'
import { runUplink } from './lab/netns/uplink-process.ts'

await runUplink(process.argv[2]!)
