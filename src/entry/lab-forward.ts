/** The program that relays the port of a lab's `forward`. Its argument is a `ForwardPlan` in JSON. */
import { runForward } from '../lab/forward/main.ts'

await runForward(JSON.parse(process.argv[2]!))
