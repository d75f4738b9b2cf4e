/** The program of the relay on one of a lab's machines. Its arguments are the lab and the state directory. */
import { runRelay } from '../lab/tunnel/main.ts'

await runRelay([], process.argv[2]!, process.argv[3]!)
