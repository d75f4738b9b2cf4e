/** The program of a lab's cable process. */
import './with-node-parts.ts'

await import('./lab/cable/main.ts')
