// gVisor's netstack on a TUN device, as a rival of the node: TCP echo, discard and character generator, and UDP echo.
//
//	tun-gvisor [--linger US] [--no-offload] NAME IPV4 IPV6
//	tun-gvisor --version
//
// gVisor's own link for a TUN device has no offload and does not poll, so this program brings one that does both. The
// services use endpoints, not net.Conn, so that discarding copies nothing. Written for the version in Debian 12.
package main

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
	"gvisor.dev/gvisor/pkg/bufferv2"
	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/header"
	"gvisor.dev/gvisor/pkg/tcpip/link/channel"
	"gvisor.dev/gvisor/pkg/tcpip/link/rawfile"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv4"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv6"
	"gvisor.dev/gvisor/pkg/tcpip/stack"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"
	"gvisor.dev/gvisor/pkg/tcpip/transport/udp"
	"gvisor.dev/gvisor/pkg/waiter"
)

// Set by scripts/build-peers.
var version string

const (
	portEcho    = 7
	portDiscard = 9
	portChargen = 19
	nic         = 1
	mtu         = 1500
	// Size of gVisor's largest pooled buffer.
	packetBytesMax = 1 << 16
	// TUN_F_CSUM, TUN_F_TSO4 and TUN_F_TSO6. gVisor cannot take merged datagrams.
	offloads = 1 | 2 | 4
)

// The quickest of the settings that were tried. SACK stays off, which is quicker where nothing is lost.
const (
	batchPackets       = 32
	gcPercent          = 400
	writeBytes         = 256 << 10
	sendBufferBytes    = 512 << 10
	receiveBufferBytes = 16 << 20
	// Without offload, a larger window overruns the device's queue of 500 packets.
	plainReceiveBufferBytes = 1 << 20
)

// struct virtio_net_hdr of Linux.
type virtioHeader struct {
	flags, gsoType                                           uint8
	headerBytes, segmentBytes, checksumStart, checksumOffset uint16
}

const (
	virtioBytes   = 10
	needsChecksum = 1
)

var virtioGsoTypes = [...]uint8{stack.GSOTCPv4: 1, stack.GSOTCPv6: 4}

func check(doing string, failure any) {
	if failure != nil {
		log.Fatalf("%s: %v", doing, failure)
	}
}

// A link that writes to the device at once, and so never uses the queue of the channel.
type device struct {
	*channel.Endpoint
	fd int
	// Bytes before each packet: a virtio header, or none.
	prefixBytes int
}

func openDevice(name string, offload bool) *device {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK, 0)
	check("open /dev/net/tun", err)
	request, err := unix.NewIfreq(name)
	check(name, err)
	d := &device{Endpoint: channel.New(0, mtu, ""), fd: fd}
	d.LinkEPCapabilities = stack.CapabilityRXChecksumOffload
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if offload {
		request.SetUint16(request.Uint16() | unix.IFF_VNET_HDR)
		d.SupportedGSOKind = stack.HostGSOSupported
		d.prefixBytes = virtioBytes
	} else {
		d.SupportedGSOKind = stack.GvisorGSOSupported
	}
	check("TUNSETIFF", unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	if offload {
		check("TUNSETOFFLOAD", unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, offloads))
	}
	return d
}

func (d *device) GSOMaxSize() uint32 { return packetBytesMax - header.IPv4MaximumHeaderSize }

func virtioHeaderOf(packet stack.PacketBufferPtr) (h virtioHeader) {
	gso := packet.GSOOptions
	if !gso.NeedsCsum {
		return h
	}
	h = virtioHeader{flags: needsChecksum, checksumStart: gso.L3HdrLen, checksumOffset: gso.CsumOffset}
	if packet.Data().Size() > int(gso.MSS) {
		h.gsoType, h.segmentBytes, h.headerBytes = virtioGsoTypes[gso.Type], gso.MSS, uint16(packet.HeaderSize())
	}
	return h
}

func (d *device) WritePackets(packets stack.PacketBufferList) (int, tcpip.Error) {
	for done, packet := range packets.AsSlice() {
		prefix := virtioHeaderOf(packet)
		vectors := make([]unix.Iovec, 1, 8)
		vectors[0].Base = &prefix.flags
		vectors[0].SetLen(d.prefixBytes)
		for _, part := range packet.AsSlices() {
			vectors = rawfile.AppendIovecFromBytes(vectors, part, rawfile.MaxIovs)
		}
		if err := rawfile.NonBlockingWriteIovec(d.fd, vectors); err != nil {
			return done, err
		}
	}
	return packets.Len(), nil
}

// Returns the next packet, or nil. A large one stays in the buffer that it was read into, which is then replaced.
func (d *device) read(spare **bufferv2.View) *bufferv2.View {
	view := *spare
	memory := view.AsSlice()
	got, _, errno := unix.RawSyscall(unix.SYS_READ, uintptr(d.fd), uintptr(unsafe.Pointer(&memory[0])), packetBytesMax)
	if errno == unix.EAGAIN || errno == unix.EINTR {
		return nil
	} else if errno != 0 {
		check("read", errno)
	}
	if got < packetBytesMax/4 {
		return bufferv2.NewViewWithData(memory[d.prefixBytes:got])
	}
	*spare = bufferv2.NewViewSize(packetBytesMax)
	view.CapLength(int(got))
	view.TrimFront(d.prefixBytes)
	return view
}

func (d *device) deliver(view *bufferv2.View) {
	protocol := ipv4.ProtocolNumber
	if header.IPVersion(view.AsSlice()) == header.IPv6Version {
		protocol = ipv6.ProtocolNumber
	}
	packet := stack.NewPacketBuffer(stack.PacketBufferOptions{Payload: bufferv2.MakeWithView(view)})
	d.InjectInbound(protocol, packet)
	packet.DecRef()
}

// Reads in batches, and lets the other goroutines run after each. Sleeps once nothing has come for `linger`.
func (d *device) run(linger time.Duration) {
	spare := bufferv2.NewViewSize(packetBytesMax)
	for busyAt := time.Now(); ; {
		count := 0
		for ; count < batchPackets; count++ {
			view := d.read(&spare)
			if view == nil {
				break
			}
			d.deliver(view)
		}
		runtime.Gosched()
		if count > 0 {
			busyAt = time.Now()
		} else if time.Since(busyAt) >= linger {
			rawfile.BlockingPoll(&rawfile.PollEvent{FD: int32(d.fd), Events: unix.POLLIN}, 1, nil)
		}
	}
}

type socket struct {
	tcpip.Endpoint
	ready chan struct{}
}

func socketOf(endpoint tcpip.Endpoint, queue *waiter.Queue, events waiter.EventMask) socket {
	entry, ready := waiter.NewChannelEntry(events | waiter.EventHUp | waiter.EventErr)
	queue.EventRegister(&entry)
	return socket{endpoint, ready}
}

// Waits if a call would have blocked. Returns false if it failed.
func (s socket) survives(err tcpip.Error) bool {
	_, wouldBlock := err.(*tcpip.ErrWouldBlock)
	if wouldBlock {
		<-s.ready
	}
	return wouldBlock || err == nil
}

// For datagrams, and for streams whose messages fit in the send buffer.
func echo(s socket) {
	var data bytes.Buffer
	var result tcpip.ReadResult
	for err := tcpip.Error(nil); s.survives(err); data.Reset() {
		if result, err = s.Read(&data, tcpip.ReadOptions{NeedRemoteAddr: true}); err == nil {
			_, err = s.Write(&data, tcpip.WriteOptions{To: &result.RemoteAddr, Atomic: true})
		}
	}
}

func discard(s socket) {
	for err := tcpip.Error(nil); s.survives(err); {
		_, err = s.Read(io.Discard, tcpip.ReadOptions{})
	}
}

func generate(s socket) {
	text := bytes.Repeat([]byte{'x'}, writeBytes)
	for err := tcpip.Error(nil); s.survives(err); {
		_, err = s.Write(bytes.NewReader(text), tcpip.WriteOptions{Atomic: true})
	}
}

// The socket serves both families.
func bind(netstack *stack.Stack, transport tcpip.TransportProtocolNumber, port uint16) socket {
	queue := new(waiter.Queue)
	endpoint, err := netstack.NewEndpoint(transport, ipv6.ProtocolNumber, queue)
	check("endpoint", err)
	check("bind", endpoint.Bind(tcpip.FullAddress{Port: port}))
	return socketOf(endpoint, queue, waiter.ReadableEvents)
}

func listen(netstack *stack.Stack, port uint16, events waiter.EventMask, serve func(socket)) {
	listener := bind(netstack, tcp.ProtocolNumber, port)
	check("listen", listener.Listen(unix.SOMAXCONN))
	go func() {
		for {
			endpoint, queue, err := listener.Accept(nil)
			if err == nil {
				go func() {
					defer endpoint.Close()
					serve(socketOf(endpoint, queue, events))
				}()
			} else if !listener.survives(err) {
				check("accept", err)
			}
		}
	}()
}

func newStack(link *device, v4, v6 net.IP) *stack.Stack {
	netstack := stack.New(stack.Options{
		NetworkProtocols:   []stack.NetworkProtocolFactory{ipv4.NewProtocol, ipv6.NewProtocol},
		TransportProtocols: []stack.TransportProtocolFactory{tcp.NewProtocol, udp.NewProtocol},
	})
	receiveBytes := receiveBufferBytes
	if link.prefixBytes == 0 {
		receiveBytes = plainReceiveBufferBytes
	}
	for _, option := range []tcpip.SettableTransportProtocolOption{
		&tcpip.TCPReceiveBufferSizeRangeOption{Min: tcp.MinBufferSize, Default: receiveBytes, Max: receiveBytes},
		&tcpip.TCPSendBufferSizeRangeOption{Min: tcp.MinBufferSize, Default: sendBufferBytes, Max: sendBufferBytes},
	} {
		check("option of TCP", netstack.SetTransportProtocolOption(tcp.ProtocolNumber, option))
	}
	check("link", netstack.CreateNIC(nic, link))
	for protocol, ip := range map[tcpip.NetworkProtocolNumber]net.IP{ipv4.ProtocolNumber: v4, ipv6.ProtocolNumber: v6} {
		address := tcpip.ProtocolAddress{Protocol: protocol, AddressWithPrefix: tcpip.Address(ip).WithPrefix()}
		check("address", netstack.AddProtocolAddress(nic, address, stack.AddressProperties{}))
	}
	netstack.AddRoute(tcpip.Route{Destination: header.IPv4EmptySubnet, NIC: nic})
	netstack.AddRoute(tcpip.Route{Destination: header.IPv6EmptySubnet, NIC: nic})
	return netstack
}

func main() {
	lingerUs := flag.Int("linger", 0, "microseconds of polling before it sleeps")
	isPlain := flag.Bool("no-offload", false, "a device without offloads")
	wantsVersion := flag.Bool("version", false, "print the version of gVisor")
	flag.Parse()
	if *wantsVersion {
		fmt.Println(version)
		return
	}
	v4, v6 := net.ParseIP(flag.Arg(1)).To4(), net.ParseIP(flag.Arg(2))
	if flag.NArg() != 3 || v4 == nil || v6 == nil {
		fmt.Fprintln(os.Stderr, "usage: tun-gvisor [--linger US] [--no-offload] NAME IPV4 IPV6")
		os.Exit(2)
	}
	// As the other peers, it ends with its parent or after an hour.
	check("prctl", unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGTERM), 0, 0, 0))
	time.AfterFunc(time.Hour, func() { os.Exit(0) })
	debug.SetGCPercent(gcPercent)
	link := openDevice(flag.Arg(0), !*isPlain)
	netstack := newStack(link, v4, v6)
	listen(netstack, portEcho, waiter.ReadableEvents, echo)
	listen(netstack, portDiscard, waiter.ReadableEvents, discard)
	listen(netstack, portChargen, waiter.WritableEvents, generate)
	datagrams := bind(netstack, udp.ProtocolNumber, portEcho)
	datagrams.SocketOptions().SetReceiveBufferSize(receiveBufferBytes, false)
	go func() {
		// A load that has ended answers with "port unreachable", which fails one call.
		for {
			echo(datagrams)
		}
	}()
	fmt.Println(`{"ready":true}`)
	link.run(time.Duration(*lingerUs) * time.Microsecond)
}
