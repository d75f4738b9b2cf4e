/**
 * POST /inspector: lets the debuggers of `putnext node inspect` into this process. The node opens no port for them. It
 * connects to the Unix socket at `path`, serves debuggers there until that connection ends, and answers `{pid}`.
 */
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import * as v from 'valibot'
import { StackError } from '../../stack/base/errors.ts'
import { distFile } from '../../stack/host/package-path.ts'
import { inspectorBlockReason } from '../../stack/host/process/inspector-block.ts'
import type { ControlContext } from './context.ts'
import type { RouteHandler } from './control-hooks.ts'
import { INSPECTOR_THREAD } from './inspector-lines.ts'

const inspectorRequest = v.strictObject({ path: v.pipe(v.string(), v.startsWith('/')) })

/** One thread serves all nodes of the process. */
let isOpen = false

function checkAllowed(name: string): void {
  const bar = inspectorBlockReason()
  if (bar !== null)
    throw new StackError('ERR_ACCESS', `${name} opens no inspector, which could run any code: ${bar}`, {
      hint: 'debug the module on a node or in a lab without that setting',
    })
  if (!process.features.inspector)
    throw new StackError('ERR_NOT_SUPPORTED', `the Node.js that runs ${name} was built without an inspector`)
  if (isOpen)
    throw new StackError('ERR_ALREADY', `the inspector of ${name} is open already`, {
      hint: 'attach to the "putnext node inspect" that is running, or end it first',
    })
}

async function openInspector({ node, body }: ControlContext): Promise<{ pid: number }> {
  checkAllowed(node.name)
  const { path } = body as v.InferOutput<typeof inspectorRequest>
  // This thread cannot pass the debugger's messages on while it is at a breakpoint.
  const thread = new Worker(distFile('node/inspector-thread.js'), {
    name: INSPECTOR_THREAD,
    workerData: path,
    execArgv: [],
    env: {},
  })
  isOpen = true
  thread.once('exit', () => {
    isOpen = false
  })
  await once(thread, 'message').catch((cause: Error) => {
    throw new StackError('ERR_HOST', `${node.name} cannot open its inspector: ${cause.message}`, { cause })
  })
  node.events.add('warn', 'inspector.opened', 'debuggers may pause this process, and run any code in it')
  thread
    .on('error', (error: Error) =>
      node.events.add('error', 'control.fault', `the inspector failed: ${error.message}`),
    )
    .once('exit', () => node.events.add('info', 'inspector.closed', 'no debugger can attach any more'))
    .unref()
  return { pid: process.pid }
}

export const postInspector: RouteHandler<ControlContext> = { schema: inspectorRequest, run: openInspector }
