// kafka_go BROKERS TOPIC OFFSET: prints each value of partition 0 with segmentio's kafka-go.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/segmentio/kafka-go"
)

func main() {
	offset, err := strconv.ParseInt(os.Args[3], 10, 64)
	if err != nil {
		log.Fatal(err)
	}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{os.Args[1]}, Topic: os.Args[2], MaxWait: 300 * time.Millisecond})
	if err := reader.SetOffset(offset); err != nil {
		log.Fatal(err)
	}
	for {
		message, err := reader.ReadMessage(context.Background())
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("value %s\n", message.Value)
	}
}
