/** The worker thread of `trial-import.ts`. The time limit starts when the thread posts `importing`. */
import { parentPort, workerData } from 'node:worker_threads'
import { importFile } from '../node/modules/module-loader.ts'

await importFile(workerData as string, process.cwd(), null, () => parentPort?.postMessage('importing'))
// Exit explicitly, because the imported file may have started timers.
process.exit()
