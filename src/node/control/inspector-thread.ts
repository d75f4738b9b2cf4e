/** The thread that gives each debugger of `putnext node inspect` a session with the main thread. It ends with the command. */
import { once } from 'node:events'
import { Session } from 'node:inspector'
import { connect } from 'node:net'
import { parentPort, workerData } from 'node:worker_threads'
import { INSPECTOR_THREAD, readLines, sendLine } from './inspector-lines.ts'

/** JSON-RPC's code for an error of the server. */
const SERVER_ERROR = -32_000

const socket = connect(workerData as string)
const sessions = new Map<number, Session>()

function openSession(client: number): Session {
  const session = new Session()
  session.connectToMainThread()
  session.on('inspectorNotification', message => {
    const { workerInfo } = (message.params ?? {}) as { workerInfo?: { title: string } }
    // A debugger that paused this thread would cut itself off.
    if (!workerInfo?.title.includes(INSPECTOR_THREAD)) sendLine(socket, client, JSON.stringify(message))
  })
  sessions.set(client, session)
  return session
}

/** Restores the protocol's error from the one that Node has made of it. */
function toProtocolError({ message }: Error): { code: number; message: string } {
  const [, code = SERVER_ERROR, text = message] = /^Inspector error (-?\d+): (.*)$/s.exec(message) ?? []
  return { code: Number(code), message: text }
}

function post(client: number, text: string): void {
  let id: unknown
  const reply = (error: Error | null, result: object = {}): void =>
    sendLine(
      socket,
      client,
      JSON.stringify(error === null ? { id, result } : { id, error: toProtocolError(error) }),
    )
  try {
    const request = JSON.parse(text) as { id: unknown; method: string; params?: object }
    id = request.id
    ;(sessions.get(client) ?? openSession(client)).post(request.method, request.params ?? {}, reply)
  } catch (error) {
    reply(error as Error)
  }
}

/** Removes the debugger's breakpoints, and resumes the main thread if it was paused. */
function closeSession(client: number): void {
  sessions.get(client)?.disconnect()
  sessions.delete(client)
}

await once(socket, 'connect')
readLines(socket, (client, text) => (text === '' ? closeSession(client) : post(client, text)))
socket.on('close', () => {
  for (const client of sessions.keys()) closeSession(client)
})
parentPort!.postMessage('connected')
