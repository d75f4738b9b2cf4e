// The programs that scripts/measure/time-simulate.mjs times.
const http = require('node:http')

exports.requests = {
  server: () => http.createServer((_, response) => response.end('hello')).listen(80),
  async client() {
    for (let i = 0; i < 3_000; i++)
      await new Promise(done => http.get('http://server/', response => response.resume().on('end', done)))
  },
}

exports.idle = {
  server: () => new (require('socket.io').Server)(80),
  client: () => require('socket.io-client').io('http://server', { forceNew: true }),
}
