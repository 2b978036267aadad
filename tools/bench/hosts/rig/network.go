// The network delays and drops IP packets between TUN devices, so TCP behaves as it does on a real link.
// It does not use netem, which the kernels of many virtual machines lack.

package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	mtu             = 1500
	ipv4HeaderBytes = 20
	// A link drops packets beyond this number in flight.
	linkPacketsMax = 16384
)

type packet struct {
	due  time.Time
	data []byte
}

// attach creates the device of host n, and returns the path of its network namespace.
func (h *host) attach(subnet string, n int) string {
	namespace := make(chan string)
	go func() {
		// A namespace belongs to a thread, so this goroutine keeps its thread forever.
		runtime.LockOSThread()
		if n > 0 {
			check("create a network namespace", unix.Unshare(unix.CLONE_NEWNET))
		}
		request, err := unix.NewIfreq("rig" + subnet)
		check("name the device", err)
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		h.tun, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC, 0)
		check("open /dev/net/tun", err)
		check("create the device", unix.IoctlIfreq(h.tun, unix.TUNSETIFF, request))
		ip := exec.Command("ip", "-batch", "-")
		ip.Stderr = os.Stderr
		ip.Stdin = strings.NewReader(fmt.Sprintf(`link set lo up
			address add 10.77.%[1]s.%[2]d/24 dev rig%[1]s
			link set rig%[1]s up mtu %[3]d txqueuelen %[4]d`, subnet, n+1, mtu, linkPacketsMax))
		check("configure the device", ip.Run())
		namespace <- fmt.Sprintf("/proc/%d/task/%d/ns/net", os.Getpid(), unix.Gettid())
		select {}
	}()
	return <-namespace
}

// forward delivers the packets of one host, in order for each destination.
func forward(source *host, hosts []host) {
	links := make([]chan packet, len(hosts))
	for n := range links {
		links[n] = make(chan packet, linkPacketsMax)
		go deliver(links[n], &hosts[n])
	}
	buffer := make([]byte, mtu)
	for {
		length, err := unix.Read(source.tun, buffer)
		if err == unix.EINTR {
			continue
		}
		check("read a packet", err)
		// The header ends with the destination address.
		n := int(buffer[ipv4HeaderBytes-1] - 1)
		current := source.conditions.Load()
		if buffer[0]>>4 != 4 || n >= len(hosts) || rand.Float64() < current.Loss[n] {
			continue
		}
		due := time.Now().Add(milliseconds(current.DelayMs[n]))
		select {
		case links[n] <- packet{due, bytes.Clone(buffer[:length])}:
		default:
		}
	}
}

func deliver(link <-chan packet, destination *host) {
	for next := range link {
		sleepUntil(next.due)
		_, err := unix.Write(destination.tun, next.data)
		check("deliver a packet", err)
	}
}
