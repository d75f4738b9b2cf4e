/** Declarations of the TCP and UDP commands, which use a node's own stack; see {@link CommandSpec}. */
import { TIMER_MS_MAX } from '../../../stack/base/time.ts'
import { type CommandSpec, NODE, portOption } from '../command.ts'
import { UsageError } from '../exit-codes.ts'

const TRUST = { type: 'flag', summary: "connect with TLS, using the node's root CA and certificate" } as const

const nc: CommandSpec = {
  name: 'nc',
  knownAs: 'netcat ncat socat telnet udp',
  summary: 'send and receive TCP or UDP data through a node, like netcat',
  description:
    'Sends stdin to the peer, and prints the data that the peer sends. When stdin ends, the command ' +
    'closes only its sending direction (it sends a FIN). It exits when the peer has closed too, or ' +
    'when you press Ctrl-C.\n\n' +
    'With -l, the command accepts one connection. Add -k to accept further connections, one at a ' +
    'time.\n\n' +
    'With -u, each chunk read from stdin is sent as one UDP datagram. With both -u and -l, datagrams ' +
    'go to the most recent sender. In UDP mode, the command exits when stdin has ended and no data ' +
    'has arrived for the time given with -w.',
  arguments: [
    NODE,
    {
      name: 'WHERE',
      related: async line =>
        line.positionals.length > 1 ? [] : (await import('../names.ts')).peerNames(line),
      summary:
        'the host and port to connect to, as two arguments. With -l, give only the port. With -z, the ' +
        'port can be a range such as 20-25',
      repeat: true,
    },
  ],
  options: {
    udp: { type: 'flag', short: 'u', summary: 'use UDP instead of TCP' },
    listen: { type: 'flag', short: 'l', summary: 'listen on PORT instead of connecting' },
    keep: { type: 'flag', short: 'k', summary: 'with -l: keep listening after the first connection closes' },
    scan: { type: 'flag', short: 'z', summary: 'only check which ports are open, without sending data' },
    ipv6: {
      type: 'flag',
      short: '6',
      summary: 'resolve host names to IPv6 addresses; with -l, listen on IPv6 only',
    },
    trust: TRUST,
    port: portOption('local port to use on the node'),
    wait: {
      type: 'duration',
      short: 'w',
      value: 'TIME',
      min: 0,
      max: TIMER_MS_MAX,
      summary:
        'timeout for connecting, and for an idle connection. With UDP, this is the time to wait for more ' +
        'data after stdin ends',
      fallback: 'no timeout for TCP, 1s for UDP, 5s with -z',
    },
  },
  examples: [
    { command: 'nc n1 10.77.1.1 22', text: 'Connect to an SSH server and print its greeting' },
    { command: 'nc -l n1 9000 > file', text: 'Receive a file on port 9000' },
    { command: 'nc n1 10.77.1.1 9000 < file', text: 'Send a file to port 9000' },
    { command: 'nc -z n1 10.77.1.1 20-25', text: 'Check which of the ports 20 to 25 are open' },
    { command: 'nc -u n1 10.77.1.1 7', text: 'Exchange datagrams with a UDP echo service' },
  ],
  runsUntilStopped: args => args.flag('listen'),
  load: async () => {
    const [{ ncTcp }, { ncUdp }] = await Promise.all([import('./nc-tcp.ts'), import('./nc-udp.ts')])
    return invocation => {
      const { args } = invocation
      if (args.flag('trust') && ['udp', 'listen', 'scan'].some(name => args.flag(name)))
        throw new UsageError('--trust goes with none of -u, -l and -z')
      return args.flag('udp') ? ncUdp(invocation) : ncTcp(invocation)
    }
  },
}

const curl: CommandSpec = {
  name: 'curl',
  knownAs: 'wget http https',
  summary: "fetch a URL through a node's stack",
  description:
    'Makes an HTTP/1.1 request, with or without TLS, and writes the response body to stdout or to a ' +
    'file. Progress is shown if you run the command in a terminal.\n\n' +
    'Host names are resolved by the machine that runs the command, not by the node. Use --resolve to ' +
    'supply an address yourself.',
  arguments: [
    NODE,
    {
      name: 'URL',
      summary:
        'http:// or https:// URL to fetch (the default scheme is http); NAME:PASSWORD@ in the URL has the ' +
        'same effect as -u',
    },
  ],
  options: {
    output: {
      type: 'string',
      short: 'o',
      value: 'FILE',
      summary: 'file to write the response body to',
      fallback: 'stdout',
    },
    'remote-name': {
      type: 'flag',
      short: 'O',
      summary: 'write the body to a file named after the last part of the URL',
    },
    head: { type: 'flag', short: 'I', summary: 'send a HEAD request and print only the response headers' },
    include: { type: 'flag', short: 'i', summary: 'print the response headers before the body' },
    request: { type: 'string', short: 'X', value: 'METHOD', summary: 'HTTP method to use' },
    header: {
      type: 'string',
      short: 'H',
      value: 'LINE',
      summary: 'add a request header ("Name: value"), remove a header ("Name:"), or read headers from @FILE',
      repeat: true,
    },
    data: {
      type: 'string',
      short: 'd',
      value: 'DATA',
      summary: 'send DATA as a form in a POST request; @FILE reads the data from a file, and @- from stdin',
      repeat: true,
    },
    user: {
      type: 'string',
      short: 'u',
      value: 'NAME:PASSWORD',
      summary: 'user name and password for basic authentication',
    },
    location: { type: 'flag', short: 'L', summary: 'follow redirects' },
    fail: {
      type: 'flag',
      short: 'f',
      summary: 'if the HTTP status is 400 or higher, print no body and exit with code 22',
    },
    insecure: { type: 'flag', short: 'k', summary: "do not verify the server's certificate" },
    trust: TRUST,
    cacert: { type: 'string', value: 'FILE', summary: 'file of CA certificates to trust' },
    resolve: {
      type: 'string',
      value: 'HOST:PORT:ADDRESS',
      summary: 'connect to ADDRESS for this host and port, instead of resolving the host name',
      repeat: true,
    },
    'connect-timeout': {
      type: 'duration',
      value: 'TIME',
      min: 1,
      max: TIMER_MS_MAX,
      summary: 'maximum time to wait for the connection',
      fallback: '30s',
    },
    'max-time': {
      type: 'duration',
      short: 'm',
      value: 'TIME',
      min: 1,
      max: TIMER_MS_MAX,
      summary: 'maximum time for the whole transfer',
    },
  },
  examples: [
    {
      command: 'curl n1 http://10.77.1.1/',
      text: 'Fetch a page from the server at 10.77.1.1 through the stack of n1',
    },
    { command: 'curl n1 http://10.77.1.1/big.iso -o big.iso', text: 'Download a file' },
    { command: 'curl n1 -d a=1 -d b=2 http://10.77.1.1/form', text: 'Submit a form with a POST request' },
    {
      command: 'curl n1 -k https://10.77.1.1/ --json',
      text: 'Print the status, headers and timings as JSON',
    },
  ],
  load: async () => (await import('./curl.ts')).curl,
}

const serve: CommandSpec = {
  name: 'serve',
  knownAs: 'http https httpd',
  summary: "serve a directory over HTTP from a node's stack",
  description:
    'Answers GET and HEAD requests, including range requests and conditional requests. For a ' +
    'directory, the server sends its index.html, or a file listing if there is no index.html. By ' +
    'default, the server does not follow symbolic links that point outside DIR.\n\n' +
    'The command logs one line per request, and runs until you press Ctrl-C. To serve a directory ' +
    'permanently, add "services: {files: {directory: DIR}}" to the node\'s configuration file.',
  arguments: [NODE, { name: 'DIR', summary: 'directory to serve' }],
  options: {
    port: portOption('TCP port to listen on', '80'),
    address: {
      type: 'string',
      value: 'ADDRESS',
      summary: 'address of the node to listen on',
      fallback: 'all addresses',
    },
    'no-listing': { type: 'flag', summary: 'do not list the files of a directory that has no index.html' },
    hidden: { type: 'flag', summary: 'also serve files and directories whose names start with a dot' },
    symlinks: {
      type: 'string',
      value: 'WHICH',
      choices: ['none', 'inside', 'all'],
      summary:
        'which symbolic links to follow. With "inside", the server follows only links that point within ' +
        'DIR',
      fallback: 'inside',
    },
  },
  examples: [
    { command: 'serve n1 .', text: 'Serve the current directory on port 80' },
    {
      command: 'serve inetd/n1 ~/www --port 8080 --json',
      text: 'Serve a directory on port 8080, and log each request as JSON',
    },
  ],
  streams: true,
  runsUntilStopped: true,
  load: async () => (await import('./serve.ts')).serve,
}

const iperf: CommandSpec = {
  name: 'iperf',
  knownAs: 'iperf3 netperf',
  summary: 'measure throughput between a node and an iperf3 peer or another node',
  description:
    'Uses the protocol of iperf3, so the other side can be a real iperf3 client or server. The server refuses a test ' +
    "with an option that it cannot honour. The test runs inside the node's process, so the result includes no overhead " +
    'from passing data to another process.\n\n' +
    'An AMOUNT can have a suffix, as in 64K, 10M or 1G.',
  arguments: [NODE],
  options: {
    server: { type: 'flag', short: 's', summary: 'run as a server until you press Ctrl-C' },
    client: {
      type: 'string',
      short: 'c',
      value: 'HOST',
      related: async line => (await import('../names.ts')).peerNames(line),
      summary: 'run as a client of the server at HOST',
    },
    port: portOption('TCP port of the server', '5201'),
    udp: { type: 'flag', short: 'u', summary: 'use UDP instead of TCP' },
    time: {
      type: 'duration',
      short: 't',
      value: 'TIME',
      min: 1_000,
      summary: 'duration of the test, in whole seconds',
      fallback: '10s',
    },
    bytes: {
      type: 'string',
      short: 'n',
      value: 'AMOUNT',
      summary: 'stop after this many bytes, instead of after a fixed time',
    },
    blockcount: {
      type: 'string',
      short: 'k',
      value: 'AMOUNT',
      summary: 'stop after this many blocks, instead of after a fixed time',
    },
    parallel: {
      type: 'integer',
      short: 'P',
      value: 'N',
      min: 1,
      max: 128,
      summary: 'number of parallel connections',
      fallback: '1',
    },
    reverse: { type: 'flag', short: 'R', summary: 'make the server send and the client receive' },
    bidir: { type: 'flag', summary: 'send in both directions at once' },
    omit: {
      type: 'duration',
      short: 'O',
      value: 'TIME',
      min: 0,
      summary: 'warm-up time at the start of the test, which is left out of the results',
      fallback: '0s',
    },
    length: {
      type: 'string',
      short: 'l',
      value: 'AMOUNT',
      summary: 'size of each write or datagram, in bytes',
      fallback: '128K for TCP. For UDP, the default is the largest size that fits the path',
    },
    bitrate: {
      type: 'string',
      short: 'b',
      value: 'AMOUNT',
      summary: 'target rate of each connection in bits per second, or 0 for no limit',
      fallback: 'no limit for TCP, 1M for UDP',
    },
    window: {
      type: 'string',
      short: 'w',
      value: 'AMOUNT',
      summary:
        'fixed size of the socket buffers on both sides, in bytes; for UDP, a node has only a receive buffer',
      fallback: 'the buffers grow automatically',
    },
    'set-mss': {
      type: 'integer',
      short: 'M',
      value: 'BYTES',
      min: 48,
      max: 65_535,
      summary: 'maximum TCP segment size (MSS), in bytes',
    },
    congestion: {
      type: 'string',
      short: 'C',
      value: 'NAME',
      summary: 'TCP congestion control algorithm to use, with any options, as in cubic:beta=0.8',
      values: async () => (await import('../../../stack/transport/congestion/controls.ts')).CONGESTION_NAMES,
    },
    'no-delay': { type: 'flag', short: 'N', summary: "disable Nagle's algorithm" },
    'fq-rate': {
      type: 'string',
      value: 'AMOUNT',
      summary: 'highest rate of each connection in bits per second, kept with small writes',
    },
    tos: {
      type: 'string',
      short: 'S',
      value: 'N',
      summary: 'type of service or traffic class of the packets, from 0 to 255, as in 184 or 0xb8',
    },
    dscp: { type: 'integer', value: 'N', min: 0, max: 63, summary: 'DSCP of the packets' },
    'get-server-output': { type: 'flag', summary: "also print the server's own report" },
    interval: {
      type: 'duration',
      short: 'i',
      value: 'TIME',
      min: 100,
      max: 60_000,
      summary: 'time between progress reports',
      fallback: '1s',
    },
    'one-off': { type: 'flag', short: '1', summary: 'with -s: exit after one test' },
    'connect-timeout': {
      type: 'duration',
      value: 'TIME',
      min: 1,
      max: TIMER_MS_MAX,
      summary: 'maximum time to wait for each answer from the server',
      fallback: '10s',
    },
    'iperf3-json': { type: 'flag', short: 'J', summary: "print the results in iperf3's JSON format" },
  },
  examples: [
    { command: 'iperf n1 -s', text: 'Run a server, which you can test with "iperf3 -c 10.77.1.2"' },
    { command: 'iperf n1 -c 10.77.1.1', text: 'Run a test against a host that runs "iperf3 -s"' },
    {
      command: 'iperf n1 -c 10.77.1.1 -R -P 4 -t 30s',
      text: 'Receive from the server over four connections for 30 seconds',
    },
    {
      command: 'iperf n1 -c 10.77.1.1 --json',
      text: 'Print JSON, with the throughput in result.end.sum_received.bits_per_second',
    },
  ],
  runsUntilStopped: args => args.flag('server') && !args.flag('one-off'),
  load: async () => (await import('./iperf.ts')).iperf,
}

export const TRAFFIC_COMMANDS: readonly CommandSpec[] = [nc, curl, serve, iperf]
