// A program that knows nothing of Putnext. It runs on the kernel, in `services.app` and under `putnext run`.
import { runAll } from './run-all.mjs'
import { NODE_MODULES } from './run-probe.mjs'

// A node waits until its program has loaded.
setImmediate(runAll, NODE_MODULES)
