/** The program of a further processor's thread. */
import './with-parts.ts'
import './node/processors/thread.ts'
