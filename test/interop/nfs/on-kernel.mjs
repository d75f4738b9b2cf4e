// A file server on the kernel's sockets, for `nfs.test.ts`: the directory is its only argument.
import { kernelHost } from '../../../dist/kernel/index.js'
import { NfsServer } from '../../../dist/service/nfs/server.js'

const exports = {
  data: { directory: String(process.argv[2]), squash: /** @type {const} */ ('none'), insecure: true },
}
const { listening } = await NfsServer.start(kernelHost(), { exports, port: 0, address: '127.0.0.1' })
console.log(listening[0]?.port)
