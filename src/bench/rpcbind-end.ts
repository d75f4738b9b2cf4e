/** Runs an rpcbind on the namespace's kernel sockets, because some servers do not start without one. */
import { kernelHost } from '../kernel/index.ts'
import { RpcbindServer } from '../rpc/index.ts'
import { answerQuestions } from './questions.ts'

await RpcbindServer.start(kernelHost())
answerQuestions(async () => null)
