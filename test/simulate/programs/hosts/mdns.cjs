const mdns = require('multicast-dns')()
const name = process.env.HOSTNAME

exports.found = []
exports.ask = () => mdns.query('_shop._tcp.local', 'PTR')
mdns.on('query', () => mdns.respond([{ name: '_shop._tcp.local', type: 'PTR', data: `${name}.local` }]))
mdns.on('response', ({ answers }, { address }) => exports.found.push(`${answers[0].data} ${address}`))
