/** How a measuring process receives commands and answers them: see `AskedProcess`. */
import Module from 'node:module'

/** Reports that the process is ready. The process exits when its parent does. */
export function serveRequests<Question>(handle: (question: Question) => Promise<unknown>): void {
  process.on('message', (request: Question) => {
    handle(request).then(
      value => process.send!({ value }),
      (error: unknown) => process.send!({ error: String(error) }),
    )
  })
  process.on('disconnect', () => process.exit(0))
  // Node would save its compile cache only at the exit, but a signal ends this process.
  Module.flushCompileCache()
  process.send!({ value: 'ready' })
}
