package words // want retired-word
