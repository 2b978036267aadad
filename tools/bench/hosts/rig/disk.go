// A disk is a FUSE file system. Writes are free, as they are in the page cache. A sync queues the file's
// dirty pages after those of earlier syncs, waits for their transfer, and then waits for the sync latency.
// The kernel turns a write with O_DSYNC into a write and a sync. Nothing is durable.

package main

import (
	"os"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const pageBytes = 4096

type disk struct {
	fuse.RawFileSystem
	host  *host
	mutex sync.Mutex
	// The numbers of the dirty pages, by file.
	dirty     map[uint64]map[uint64]bool
	busyUntil time.Time
}

func mountDisk(h *host, mount string) {
	for _, directory := range []string{mount, mount + ".files"} {
		check("create a directory", os.Mkdir(directory, 0o700))
	}
	root, err := fs.NewLoopbackRoot(mount + ".files")
	check("open a directory", err)
	cached := time.Minute
	files := fs.NewNodeFS(root, &fs.Options{AttrTimeout: &cached, EntryTimeout: &cached})
	slow := &disk{RawFileSystem: files, host: h, dirty: map[uint64]map[uint64]bool{}}
	server, err := fuse.NewServer(slow, mount, &fuse.MountOptions{
		DirectMountStrict: true,
		DisableXAttrs:     true,
		// Otherwise, every write would evict the file from the page cache.
		ExplicitDataCacheControl: true,
		// With passthrough, writes and O_DSYNC would bypass this process.
		DisabledCapabilities: fuse.CAP_PASSTHROUGH,
	})
	check("mount a FUSE file system", err)
	go server.Serve()
	check("mount a FUSE file system", server.WaitMount())
}

func (d *disk) Writev(cancel <-chan struct{}, in *fuse.WriteIn, data [][]byte) (uint32, fuse.Status) {
	d.mutex.Lock()
	if d.dirty[in.NodeId] == nil {
		d.dirty[in.NodeId] = map[uint64]bool{}
	}
	for page := in.Offset / pageBytes; page*pageBytes < in.Offset+uint64(in.Size); page++ {
		d.dirty[in.NodeId][page] = true
	}
	d.mutex.Unlock()
	return d.RawFileSystem.Writev(cancel, in, data)
}

func (d *disk) Fsync(_ <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	current := d.host.conditions.Load()
	d.mutex.Lock()
	if now := time.Now(); d.busyUntil.Before(now) {
		d.busyUntil = now
	}
	if current.DiskBytesPerSecond > 0 {
		seconds := float64(len(d.dirty[in.NodeId])*pageBytes) / current.DiskBytesPerSecond
		d.busyUntil = d.busyUntil.Add(milliseconds(1000 * seconds))
	}
	delete(d.dirty, in.NodeId)
	due := d.busyUntil.Add(milliseconds(current.SyncMs))
	d.mutex.Unlock()
	sleepUntil(due)
	return fuse.OK
}

func (d *disk) FsyncDir(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return d.Fsync(cancel, in)
}
