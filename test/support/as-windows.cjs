// Imitates Windows, as far as Putnext can tell: the platform's name, no user IDs, and errno values that are not libuv's.
for (const name of ['net', 'http', 'fs', 'url', 'child_process']) require(name)
const { constants } = require('node:os')
const errno = Object.entries(constants.errno).map(([name, number]) => [name, number + 1_000])
constants.errno = Object.fromEntries(errno)
Object.defineProperty(process, 'platform', { value: 'win32' })
for (const name of ['getuid', 'geteuid', 'getgid', 'getegid']) Reflect.deleteProperty(process, name)
