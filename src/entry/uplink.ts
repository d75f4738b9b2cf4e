/** The program of the gateway of a lab's uplink. Its arguments are the socket over which the device comes, and its control port. */
import { runUplink } from '../lab/netns/uplink-process.ts'
import { FEATURES } from './features.ts'

await runUplink(FEATURES, process.argv[2]!, process.argv[3]!, process.argv[4]!)
