/** The program that relays the port of a lab's `forward`. Its argument is a `ForwardPlan` in JSON. */
import { signChangesWithTicket } from '../features/audit/ticket-signer.ts'
import { runForward } from '../lab/forward/main.ts'

signChangesWithTicket()
await runForward(JSON.parse(process.argv[2]!))
