/** Runs an rpcbind on the namespace's kernel sockets, because some servers do not start without one. */

import { RpcbindServer } from '../../../distributed/rpc/index.ts'
import { kernelHost } from '../../../stack/kernel/host.ts'
import { serveRequests } from '../../../tools/bench/harness/serve-requests.ts'

await RpcbindServer.start(kernelHost())
serveRequests(async () => null)
