import { received } from './observe.mjs'

export default [
  {
    title: 'a server answers a client',
    covers: { net: 'createServer connect' },
    async run({ net, listen, own }) {
      const port = await listen(net.createServer(socket => socket.pipe(socket)))
      return received(own(net.connect(port, '127.0.0.1')).end('hello'))
    },
  },
  {
    title: 'blockList keeps a client out',
    since: '22.13',
    covers: { 'net.ServerOpts': 'blockList' },
    async run({ net, listen, own }) {
      const blockList = new net.BlockList()
      blockList.addAddress('127.0.0.1')
      const ask = async options => {
        const port = await listen(net.createServer(options, socket => socket.end('served')))
        return received(own(net.connect(port, '127.0.0.1')))
      }
      return { with: await ask({ blockList }), without: await ask({}) }
    },
  },
]
