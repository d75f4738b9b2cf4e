/** Gives this thread's nodes, labs and commands their parts. Entry points and programs import it for that effect. */
import { giveParts } from './node/given-parts.ts'
import * as parts from './parts.ts'

giveParts(Object.values(parts))
