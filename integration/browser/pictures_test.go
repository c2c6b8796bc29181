//go:build external

package browser

import (
	"bytes"
	"cmp"
	"flag"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
)

// With -rewrite the test first makes the pictures again, which needs Chromium and PostgreSQL:
//
//	go -C integration test -tags external ./browser -run TestPictures -rewrite
var rewrite = flag.Bool("rewrite", false, "make the pictures of the manual again")

const root = "../.."

// largestPicture limits what a new version of a picture adds to each clone.
const largestPicture = 100 << 10

// pixelScale keeps text sharp on a dense screen.
const pixelScale = 2

// A picture is the upper left part of a run's page.
type picture struct {
	file string
	// writePage performs the run, and returns the path of its page.
	writePage func(t *testing.T) string
	// window is the width of the browser.
	window int
	// arrange is JavaScript that prepares the page, and returns the width and height of the picture.
	arrange string
}

var pictures = []picture{
	{
		file: "docs/internals/simulator.png", writePage: viewTheReadmesRun, window: 1380,
		arrange: `(() => {
			page.viewport.show(0, 16 * second);
			page.redraw();
			const clients = page.rows.headings.at(-1); // the picture ends above them
			return [page.timeline.width, Math.floor(byID("timeline").getBoundingClientRect().top) + axisHeight + clients.y];
		})()`,
	},
	{
		file: "docs/simulator/sequence.png", writePage: failTheTutorial, window: 1000,
		arrange: `[innerWidth, Math.ceil(byID("sequence").lastChild.getBoundingClientRect().bottom)]`,
	},
}

// Every picture of the manual can be made again, and is small.
func TestPictures(t *testing.T) {
	var made []string
	for _, p := range pictures {
		path := filepath.Join(root, p.file)
		made = append(made, path)
		t.Run(filepath.Base(path), func(t *testing.T) {
			if *rewrite {
				if err := os.WriteFile(path, p.take(t), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			info, err := os.Stat(path)
			if err != nil {
				t.Fatal(err)
			}
			if info.Size() > largestPicture {
				t.Errorf("it has %d bytes, and the limit is %d", info.Size(), largestPicture)
			}
		})
	}
	present, err := filepath.Glob(filepath.Join(root, "docs/*/*.png"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range present {
		if !slices.Contains(made, path) {
			t.Errorf("%s is not in the table of pictures, so nothing makes it again", path)
		}
	}
}

func viewTheReadmesRun(t *testing.T) string {
	page := filepath.Join(t.TempDir(), "run.html")
	view := exec.Command("go", "run", "-C", root, "./cmd/embersim", "view", "--scenario", "reshard-failover", "--seed", "3", "-o", page)
	if output, err := view.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return page
}

// failTheTutorial finds the lost update of docs/simulator/postgres-tutorial.md.
func failTheTutorial(t *testing.T) string {
	saved := t.TempDir()
	test := exec.Command("go", "test", "-C", filepath.Join(root, "examples/orders"), "./testdata/tutorial")
	test.Env = append(os.Environ(), "SIM_SEEDS=1..8", "SIM_SAVE="+saved)
	output, _ := test.CombinedOutput() // it is meant to fail
	var page string
	err := filepath.WalkDir(saved, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".html" {
			page = path
		}
		return err
	})
	if err != nil || page == "" {
		t.Fatalf("the tutorial's test has saved no page (%v):\n%s", err, output)
	}
	return page
}

// take returns the picture as a PNG file.
func (p picture) take(t *testing.T) []byte {
	const height = 1000
	address := "file://" + p.writePage(t) + "#theme=light"
	page := Start(t, p.window, height)
	page.do(chromedp.EmulateViewport(int64(p.window), height, chromedp.EmulateScale(pixelScale)))
	page.Open(address, "page !== null && page.run.records > 0")
	size := Evaluate[[2]int](page, p.arrange)
	drawn(page)
	screen, err := png.Decode(bytes.NewReader(page.capture()))
	if err != nil {
		t.Fatal(err)
	}
	bounds := image.Rect(0, 0, size[0]*pixelScale, size[1]*pixelScale)
	cropped := image.NewPaletted(bounds, commonColours(screen, bounds))
	draw.Draw(cropped, bounds, screen, image.Point{}, draw.Src)
	var file bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.BestCompression}
	if err := encoder.Encode(&file, cropped); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// commonColours returns the most frequent colours of an area. The pages have flat colours, so a
// small palette changes only the edges of letters, and makes the file much smaller.
func commonColours(screen image.Image, area image.Rectangle) color.Palette {
	const paletteSize = 128
	pixels := map[uint32]int{}
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for x := area.Min.X; x < area.Max.X; x++ {
			r, g, b, _ := screen.At(x, y).RGBA()
			pixels[r>>8<<16|g>>8<<8|b>>8]++
		}
	}
	byFrequency := slices.SortedFunc(maps.Keys(pixels), func(a, b uint32) int {
		return cmp.Or(cmp.Compare(pixels[b], pixels[a]), cmp.Compare(a, b))
	})
	var palette color.Palette
	for _, rgb := range byFrequency[:min(paletteSize, len(byFrequency))] {
		palette = append(palette, color.RGBA{R: uint8(rgb >> 16), G: uint8(rgb >> 8), B: uint8(rgb), A: 0xff})
	}
	return palette
}
